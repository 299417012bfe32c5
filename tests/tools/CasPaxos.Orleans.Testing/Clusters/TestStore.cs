using System.Net;
using CasPaxos.Acceptors;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Testing;

/// <summary>Where a <see cref="TestCluster"/> keeps its registers and its membership.</summary>
public abstract class TestStore
{
    private TestStore()
    {
    }

    /// <summary>True if the first start must initialise the replicas.</summary>
    public bool NeedsInit { get; init; }

    /// <summary>True if silo 0 has Orleans' membership for development, so that it must outlive the others.</summary>
    internal virtual bool HasPrimary => true;

    /// <summary>Gives a silo its endpoints, its membership and its registers.</summary>
    internal abstract void Attach(ISiloBuilder builder, TestSilo silo, TestCluster cluster);

    private static ISiloBuilder UsePrimary(ISiloBuilder builder, TestSilo silo, TestCluster cluster, int gateway)
    {
        var port = cluster.Scope.NextPort();
        if (silo.Number == 0)
        {
            cluster.Primary = new(IPAddress.Loopback, port);
        }

        return builder.UseLocalhostClustering(port, gateway, cluster.Primary);
    }

    private static int GatewayForClient(TestCluster cluster) =>
        cluster.Spec.ConfigureClient is null ? 0 : cluster.Scope.NextPort();

    /// <summary>One node, which is also the only silo. It has the default storage and reminders.</summary>
    /// <param name="folder">Its data; null for a new folder.</param>
    public sealed class Sqlite(string? folder = null) : TestStore
    {
        internal override void Attach(ISiloBuilder builder, TestSilo silo, TestCluster cluster) =>
            builder.UseCasPaxosLocalhostCluster(
                silo.Number == 0
                    ? folder ?? cluster.DataOf(0)
                    : throw new NotSupportedException("This store has only one silo. Use TestStore.Nodes."),
                cluster.Scope.NextPort(),
                GatewayForClient(cluster));
    }

    /// <summary>The first silos are nodes, and all have the providers of <c>UseCasPaxosCluster</c>.</summary>
    public sealed class Nodes : TestStore
    {
        private readonly int _members;
        private readonly int _spares;

        /// <param name="members">How many of the first silos have replicas.</param>
        /// <param name="spares">How many of the next silos are spares.</param>
        public Nodes(int members, int spares = 0)
        {
            _members = members;
            _spares = spares;
            NeedsInit = true;
        }

        internal override bool HasPrimary => false;

        internal override void Attach(ISiloBuilder builder, TestSilo silo, TestCluster cluster) => builder
            .ConfigureEndpoints(IPAddress.Loopback, cluster.Scope.NextPort(), cluster.Scope.NextPort())
            .UseCasPaxosCluster(options =>
            {
                var known = silo.Number >= _members && _spares > 0 ? 1 : _members; // A spare needs only one member.
                Enumerable.Range(0, known).Select(cluster.AddressOf).ToList().ForEach(options.Nodes.Add);
                options.ClusterSecrets.Add(TestNodes.ClusterSecret);
                options.AllowSharedServer = options.AllowAnyFileSystem = true;
                if (silo.Number < _members + _spares)
                {
                    options.Node = cluster.AddressOf(silo.Number);
                    options.DataDirectory = cluster.DataOf(silo.Number);
                    options.CanBeSpare = _spares > 0;
                }
            });
    }

    /// <summary>The register service with a replica in each database.</summary>
    public sealed class Postgres(IEnumerable<string> databases) : TestStore
    {
        public Postgres(PostgresTestCluster databases)
            : this(databases.ConnectionStrings)
        {
        }

        internal override void Attach(ISiloBuilder builder, TestSilo silo, TestCluster cluster) =>
            UsePrimary(builder, silo, cluster, cluster.Scope.NextPort()).AddCasPaxos(options =>
            {
                foreach (var database in databases)
                {
                    options.Slots.Add(new() { ConnectionString = database });
                }
            });
    }

    /// <summary>Registers that the test has made. Without any, the silos have only their membership.</summary>
    public sealed class Given(IRegisterClient? registers = null) : TestStore
    {
        internal override void Attach(ISiloBuilder builder, TestSilo silo, TestCluster cluster)
        {
            UsePrimary(builder, silo, cluster, cluster.Scope.NextPort());
            if (registers is not null)
            {
                builder.Services.AddSingleton(registers);
            }
        }
    }

    /// <summary>The silos get only their ports. The test adds a membership, and registers.</summary>
    public sealed class Custom : TestStore
    {
        internal override bool HasPrimary => false;

        internal override void Attach(ISiloBuilder builder, TestSilo silo, TestCluster cluster) =>
            builder.ConfigureEndpoints(IPAddress.Loopback, cluster.Scope.NextPort(), cluster.Scope.NextPort());
    }

    /// <summary>One replica in memory. Clusters can share it.</summary>
    /// <param name="time">The clock of the silos' registers, and so of their streams; null for the machine's.</param>
    public sealed class Memory(TimeProvider? time = null) : TestStore
    {
        private readonly Configuration _members = Configuration.Majority(Guid.NewGuid(), epoch: 1, [Guid.NewGuid()]);
        private readonly MemoryAcceptor _rows = new();

        /// <summary>Returns a client that no fault of a silo affects.</summary>
        public RegisterClient Connect() => new(_members, [_rows], options: PatientOptions.Client);

        internal override void Attach(ISiloBuilder builder, TestSilo silo, TestCluster cluster) =>
            UsePrimary(builder, silo, cluster, GatewayForClient(cluster)).Services.AddSingleton<IRegisterClient>(
                new RegisterClient(
                    _members,
                    [new Link(_rows, silo)],
                    options: cluster.Spec.IsPatient ? PatientOptions.Client : null,
                    time: time));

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
