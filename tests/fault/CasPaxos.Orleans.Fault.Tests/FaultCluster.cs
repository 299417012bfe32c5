using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

// Some tests require that no operation fails, so only one cluster runs at a time.
[assembly: Xunit.v3.Parallelization(Mode = Xunit.Sdk.ParallelMode.None)]

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>Three silos, each with its own way to each of three servers. Each scenario first repairs them.</summary>
public sealed class FaultCluster : IAsyncDisposable
{
    private readonly TestScope _scope = new();

    /// <summary>
    /// Orleans declares a dead silo dead within seconds, so that the tests see the consequences. Registers must not
    /// depend on this.
    /// </summary>
    public static IReadOnlyDictionary<string, string> QuickDetection { get; } = new Dictionary<string, string>
    {
        ["Silo:ProbeTimeout"] = "00:00:02",
        ["Silo:MissedProbesMax"] = "2",
    };

    public PostgresTestCluster Postgres { get; private set; } = null!;

    public SiloProcessCluster Silos { get; private set; } = null!;

    /// <summary>For each silo, the proxy before each server. The membership has its own connection.</summary>
    public List<TcpProxy[]> Ways { get; } = [];

    /// <summary>Starts everything that is down, and waits until all acceptors are on their own silos.</summary>
    public async Task HealAsync()
    {
        Skip.For(PostgresBinaries.SkipReason);
        Postgres ??= _scope.AddServer(await PostgresTestCluster.StartAsync());
        Silos ??= _scope.AddSilo(
            await SiloProcessCluster.StartAsync(Postgres, new() { Settings = QuickDetection, SettingsOf = AddWays }));
        await Task.WhenAll(Postgres.Servers.Where(one => !one.IsRunning).Select(one => one.RestartAsync()));
        await Silos.HealAsync();
    }

    public ValueTask DisposeAsync() => _scope.DisposeAsync();

    private Dictionary<string, string> AddWays(int silo)
    {
        Ways.Add([.. Postgres.Servers.Select(server => _scope.AddServer(new TcpProxy(server.Port)))]);
        return Postgres.ConnectionStrings.Index().ToDictionary(
            static slot => $"CasPaxos:Slots:{slot.Index}:ConnectionString",
            slot => $"{slot.Item};Port={Ways[silo][slot.Index].Port}");
    }
}
