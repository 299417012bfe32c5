using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>A cluster whose slots are in databases of several products. Its membership is in its registers.</summary>
internal sealed class AdoNetChaosCluster : ChaosCluster
{
    private readonly TestScope _scope = new();
    private ReplicaServer[] _servers = [];
    private string[] _databases = [];

    /// <inheritdoc/>
    public override Action<IClientBuilder, string> JoinZone => (client, zone) => client.UseCasPaxosClustering(options =>
    {
        Array.ForEach(_databases, options.ConnectionStrings.Add);
        (options.Zone, options.AllowSharedServer) = (zone, true);
    });

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await _scope.DisposeAsync();
    }

    /// <inheritdoc/>
    protected override ITestServer? ServerOf(int slot) => _servers[slot].Server;

    /// <inheritdoc/>
    protected override async Task<SiloProcessCluster> StartSilosAsync()
    {
        _servers = await ReplicaServer.StartAllAsync(_scope, ReplicaServer.InstalledProducts);
        Console.WriteLine($"The replicas are in {string.Join(", ", _servers.Select(server => server.Name))}.");
        _databases = [.. _servers.Select(server => server.ConnectionStringAt("127.0.0.1", Shield(server.Port)))];
        return await DatabaseSilos.StartAsync(
            _databases,
            typeof(MixedSilo).Assembly.Location,
            static silo => new()
            {
                ["CasPaxos:Cluster:Zone"] = ZoneClients.ZoneOf(silo),
                [MixedSilo.HostsGrains] = "true",
            });
    }
}
