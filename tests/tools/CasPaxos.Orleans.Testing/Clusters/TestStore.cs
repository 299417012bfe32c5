using CasPaxos.Acceptors;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Testing;

/// <summary>Where a <see cref="TestCluster"/> keeps its registers.</summary>
public abstract class TestStore
{
    private TestStore()
    {
    }

    /// <summary>Gives a silo its endpoints, its membership and its registers.</summary>
    internal abstract void Attach(ISiloBuilder builder, TestSilo silo, TestCluster cluster);

    /// <summary>One node, which is also the only silo. It has the default storage and reminders.</summary>
    /// <param name="folder">Its data; null for a new folder.</param>
    public sealed class Sqlite(string? folder = null) : TestStore
    {
        internal override void Attach(ISiloBuilder builder, TestSilo silo, TestCluster cluster) =>
            builder.UseCasPaxosLocalhostCluster(
                folder ?? cluster.Scope.NewFolder(), cluster.Scope.NextPort(), gatewayPort: 0);
    }

    /// <summary>A replica in each database, and Orleans' membership for development.</summary>
    public sealed class Postgres(PostgresTestCluster databases) : TestStore
    {
        internal override void Attach(ISiloBuilder builder, TestSilo silo, TestCluster cluster) => builder
            .UseLocalhostClustering(cluster.Scope.NextPort(), cluster.Scope.NextPort(), cluster.Primary)
            .Configure<SiloMessagingOptions>(static messages => messages.ResponseTimeout = TimeSpan.FromMinutes(3))
            .AddCasPaxos(options =>
            {
                options.Timeout = TimeSpan.FromMinutes(1); // Long, because the machine may be busy.
                foreach (var database in databases.ConnectionStrings)
                {
                    options.Slots.Add(new() { ConnectionString = database });
                }
            });
    }

    /// <summary>One replica in memory, and Orleans' membership for development. Clusters can share it.</summary>
    public sealed class Memory : TestStore
    {
        private readonly Configuration _members = Configuration.Majority(Guid.NewGuid(), epoch: 1, [Guid.NewGuid()]);
        private readonly MemoryAcceptor _rows = new();

        /// <summary>Returns a client that no fault of a silo affects.</summary>
        public RegisterClient Connect() => new(_members, [_rows]);

        internal override void Attach(ISiloBuilder builder, TestSilo silo, TestCluster cluster) => builder
            .UseLocalhostClustering(cluster.Scope.NextPort(), gatewayPort: 0, cluster.Primary)
            .Services.AddSingleton<IRegisterClient>(new RegisterClient(_members, [new Link(_rows, silo)]));

        private sealed class Link(MemoryAcceptor rows, TestSilo silo) : IAcceptor
        {
            public Task<IReadOnlyList<AcceptorReply>> AskAsync(
                IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken) => silo.IsCutOff
                ? Task.FromException<IReadOnlyList<AcceptorReply>>(new IOException("The link is broken."))
                : rows.AskAsync(batch, cancellationToken);

            public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
                rows.ScanAsync(request, cancellationToken);
        }
    }
}
