using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>A cluster in which each silo has the store of its slot in a file.</summary>
internal sealed class NodeChaosCluster : ChaosCluster
{
    private readonly int[] _ports = [.. Enumerable.Range(0, Slots).Select(_ => FreePorts.Next())];

    /// <inheritdoc/>
    public override Action<IClientBuilder, string> JoinZone =>
        (client, zone) => ZoneClients.UseNodes(client, Silos.Nodes, zone);

    /// <inheritdoc/>
    protected override ITestServer? ServerOf(int slot) => null;

    /// <inheritdoc/>
    protected override Task<SiloProcessCluster> StartSilosAsync() => SiloProcessCluster.StartNodesAsync(
        new SiloProcessClusterOptions
        {
            Program = typeof(MixedSilo).Assembly.Location,
            NodeAddressOf = node => new Uri($"http://127.0.0.1:{Shield(_ports[node])}"),

            // The number after the last node is that of the init.
            SettingsOf = node => node == Slots ? [] : new Dictionary<string, string>
            {
                ["CasPaxos:Cluster:Listen"] = $"127.0.0.1:{_ports[node]}",
                ["CasPaxos:Cluster:Zone"] = ZoneClients.ZoneOf(node),
                [MixedSilo.HostsGrains] = "true",
            },
        });
}
