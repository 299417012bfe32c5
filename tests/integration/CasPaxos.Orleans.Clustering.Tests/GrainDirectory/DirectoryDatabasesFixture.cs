using System.Net;
using CasPaxos.Orleans.Clustering.Tests;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace CasPaxos.Orleans.GrainDirectory.Tests;

/// <summary>
/// Three servers for the tests that do not harm them, and the register service of a silo that uses them.
/// </summary>
public sealed class DirectoryDatabasesFixture : IAsyncLifetime
{
    private PostgresTestCluster? _postgres;
    private TestSilo? _silo;

    public PostgresTestCluster Postgres => _postgres!;

    public async ValueTask InitializeAsync()
    {
        if (PostgresBinaries.SkipReason is null)
        {
            _postgres = await Make.PostgresAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (_silo?.DisposeAsync() ?? default);
        if (_postgres is not null)
        {
            await _postgres.DisposeAsync();
        }
    }

    /// <summary>Returns the registers of a silo's own service. The first test that needs the silo starts it.</summary>
    internal async Task<IRegisterClient> ServiceAsync()
    {
        _silo ??= await Make.SiloAsync(Postgres, Make.Name(), passive: false);
        return _silo.Services.GetRequiredService<IRegisterClient>();
    }
}

/// <summary>Tests on the shared servers. Each has its own cluster id.</summary>
[CollectionDefinition(Name)]
public sealed class DatabasesCollection : ICollectionFixture<DirectoryDatabasesFixture>
{
    public const string Name = "databases of the directory";
}

/// <summary>Makes what the tests of the directory need.</summary>
internal static class Make
{
    /// <summary>The name of the second directory. The other one is the default directory.</summary>
    public const string Named = "registers";

    public static string Name() => $"cluster/{Guid.NewGuid():n}";

    public static void Need() => Skip.For(PostgresBinaries.SkipReason);

    public static Task<PostgresTestCluster> PostgresAsync() =>
        PostgresTestCluster.StartAsync(
            acceptors: PatientOptions.Acceptors, server: new PostgresServerOptions { InMemory = true });

    public static void Add(IList<string> to, IEnumerable<string> connectionStrings)
    {
        foreach (var connectionString in connectionStrings)
        {
            to.Add(connectionString);
        }
    }

    private static ServiceProvider NoServices { get; } = new ServiceCollection().BuildServiceProvider();

    public static WrappedRegisters Registers(PostgresTestCluster postgres, Losses? losses = null)
    {
        var options = new CasPaxosGrainDirectoryOptions();
        Add(options.ConnectionStrings, postgres.ConnectionStrings);
        return (WrappedRegisters)WrappedRegisters.HostOf(options, losses is null ? null : losses.Wrap, NoServices)
            .Registers;
    }

    public static CasPaxosGrainDirectory Directory(
        IRegisterClient registers, string cluster, TimeSpan? timeout = null, string name = "d", string service = "s") =>
        new(() => registers, new DirectoryKeys(service, cluster, name), timeout ?? TimeSpan.FromMinutes(1));

    public static GrainId Grain(string? key = null) => GrainId.Create("kind", key ?? Guid.NewGuid().ToString());

    public static GrainAddress Address(GrainId grain, int silo = 1, ActivationId? activation = null) => new()
    {
        GrainId = grain,
        SiloAddress = SiloAddress.New(IPAddress.Parse("10.1.2.3"), 11_111, silo),
        ActivationId = activation ?? ActivationId.NewId(),
        MembershipVersion = new MembershipVersion(51),
    };

    /// <summary>Starts a silo in this process, with both directories in registers.</summary>
    public static Task<TestSilo> SiloAsync(
        PostgresTestCluster postgres, string cluster, bool passive, Action<ISiloBuilder>? more = null) =>
        TestSilo.StartAsync(new()
        {
            Store = new TestStore.Custom(),
            Configure = (silo => Configure(silo, cluster, [.. postgres.ConnectionStrings], passive, slot: 0)) + more,
        });

    /// <summary>
    /// Puts membership and both directories into registers, either of the silo or of separate databases.
    /// </summary>
    public static void Configure(ISiloBuilder silo, string cluster, string[] databases, bool passive, int slot)
    {
        silo.Configure<ClusterOptions>(options => options.ServiceId = options.ClusterId = cluster);
        silo.UseCasPaxosClustering(options => Add(options.ConnectionStrings, databases));
        if (passive)
        {
            silo.UseCasPaxosGrainDirectoryAsDefault(
                (CasPaxosGrainDirectoryOptions options) => Add(options.ConnectionStrings, databases));
            silo.AddCasPaxosGrainDirectory(
                Named, (CasPaxosGrainDirectoryOptions options) => Add(options.ConnectionStrings, databases));
            return;
        }

        silo.UseCasPaxosGrainDirectoryAsDefault();
        silo.AddCasPaxosGrainDirectory(Named);
        silo.AddCasPaxos(options =>
        {
            options.Slot = slot;
            foreach (var database in databases)
            {
                options.Slots.Add(new CasPaxosSlotOptions { ConnectionString = database });
            }
        });
    }
}
