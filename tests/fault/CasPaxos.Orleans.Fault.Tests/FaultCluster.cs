using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

// The tests measure time, so only one cluster runs at a time.
[assembly: Xunit.v3.Parallelization(Mode = Xunit.Sdk.ParallelMode.None)]

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>Three servers and three silos for several scenarios. Each scenario first repairs the cluster.</summary>
public sealed class FaultCluster : IAsyncLifetime
{
    private PostgresTestCluster? _postgres;
    private SiloProcessCluster? _silos;

    /// <summary>
    /// Orleans declares a dead silo dead within seconds, so that the tests see the consequences. Registers must not
    /// depend on this.
    /// </summary>
    public static IReadOnlyDictionary<string, string> QuickDetection { get; } = new Dictionary<string, string>
    {
        ["Silo:ProbeTimeout"] = "00:00:02",
        ["Silo:MissedProbesMax"] = "2",
    };

    public PostgresTestCluster Postgres => _postgres!;

    public SiloProcessCluster Silos => _silos!;

    public async ValueTask InitializeAsync()
    {
        if (PostgresBinaries.SkipReason is null)
        {
            _postgres = await PostgresTestCluster.StartAsync();
            _silos = await SiloProcessCluster.StartAsync(
                _postgres, new SiloProcessClusterOptions { Settings = QuickDetection });
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_silos is not null)
        {
            await _silos.DisposeAsync();
        }

        if (_postgres is not null)
        {
            await _postgres.DisposeAsync();
        }
    }

    /// <summary>
    /// Starts everything that is down. Waits until every silo sees all silos, and all acceptors are on their own silos.
    /// </summary>
    public async Task HealAsync()
    {
        Skip.For(PostgresBinaries.SkipReason);
        foreach (var server in Postgres.Servers.Where(server => !server.IsRunning))
        {
            await server.RestartAsync();
        }

        await Silos.HealAsync();
    }
}

/// <summary>Scenarios on the shared cluster. They run one after the other.</summary>
[CollectionDefinition(Name)]
#pragma warning disable CA1711 // A collection in xunit's sense.
public sealed class FaultCollection : ICollectionFixture<FaultCluster>
#pragma warning restore CA1711
{
    public const string Name = "faults";
}
