using System.Net;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Testing;

/// <summary>
/// Orleans clients of a <see cref="SiloProcessCluster"/>. They are set up like those of applications. Each has its own
/// connections.
/// </summary>
public sealed class SiloClients : IAsyncDisposable
{
    private readonly List<IHost> _hosts = [];

    private SiloClients()
    {
    }

    /// <summary>The clients as register clients.</summary>
    public IReadOnlyList<IRegisterClient> Registers => [.. Clients];

    /// <summary>The clients with the methods that only Orleans clients have, such as the status.</summary>
    public IReadOnlyList<GrainRegisterClient> Clients =>
        [.. _hosts.Select(host => (GrainRegisterClient)host.Services.GetRequiredService<IRegisterClient>())];

    /// <summary>Connects one client to each of the given silos. Each client knows only this silo.</summary>
    public static Task<SiloClients> OfEachAsync(SiloProcessCluster cluster, params int[] silos) =>
        ConnectAsync(cluster, silos.Select(silo => (IPEndPoint[])[cluster.Gateways[silo]]));

    /// <summary>Connects clients that know all silos.</summary>
    public static Task<SiloClients> OfAllAsync(SiloProcessCluster cluster, int count) =>
        ConnectAsync(cluster, Enumerable.Repeat<IPEndPoint[]>([.. cluster.Gateways], count));

    /// <summary>Sets up one client. It is not started.</summary>
    public static IHost Build(string clusterId, IPEndPoint[] gateways, Action<IClientBuilder> configure)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.UseOrleansClient(client =>
        {
            client.UseStaticClustering(gateways);
            client.Configure<ClusterOptions>(cluster => cluster.ClusterId = cluster.ServiceId = clusterId);

            // The client uses a gateway again within a second after it has returned.
            if (!CampaignDefaults.AreKept)
            {
                client.Configure<GatewayOptions>(options => options.GatewayListRefreshPeriod = TimeSpan.FromSeconds(1));
            }

            client.AddCasPaxos();
            configure(client);
        });
        return builder.Build();
    }

    /// <summary>Stops all clients.</summary>
    public async ValueTask DisposeAsync()
    {
        foreach (var host in _hosts)
        {
            await host.StopAsync();
            host.Dispose();
        }
    }

    private static async Task<SiloClients> ConnectAsync(SiloProcessCluster cluster, IEnumerable<IPEndPoint[]> gateways)
    {
        var clients = new SiloClients();
        try
        {
            foreach (var known in gateways)
            {
                var host = Build(SiloProcessCluster.ClusterId, known, cluster.ConfigureClient);
                clients._hosts.Add(host);
                await host.StartAsync().WaitAsync(TimeSpan.FromSeconds(90));
            }

            return clients;
        }
        catch
        {
            await clients.DisposeAsync();
            throw;
        }
    }
}
