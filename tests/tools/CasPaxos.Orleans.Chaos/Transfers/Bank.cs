using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Chaos.Transfers;

/// <summary>The clients of the bank's silos, and of a silo of a second cluster on the same states.</summary>
internal sealed class Bank(ApplicationCluster cluster, bool isHurried)
{
    private readonly List<IServiceProvider> _clients = [];
    private long _calmTicks;

    /// <summary>The server of Orleans' own providers; null on ours.</summary>
    public PostgresServer? Database { get; private set; }

    public bool HasFault { get; set; }

    /// <summary>A clock that runs only while there is no fault, and all silos serve.</summary>
    public TimeSpan Calm => new(Interlocked.Read(ref _calmTicks));

    public IServiceProvider ClientOf(bool isGuest) => _clients[isGuest ? 1 : 0];

    public static string SkewFileOf(SiloProcess silo) => $"{silo.Log}.skew";

    public async Task StartAsync(Variant variant, bool hasGuest)
    {
        // Orleans' own membership needs minutes to let a silo join beside dead ones.
        cluster.StartTimeout = TimeSpan.FromMinutes(10);
        await cluster.PrepareAsync();
        var guest = hasGuest ? cluster.AddGuest("green") : null;
        cluster.Silos.ToList().ForEach(static silo => silo.Set("SkewFile", SkewFileOf(silo)));
        if (variant == Variant.AdoNet)
        {
            Database = await cluster.AddOrleansDatabaseAsync();
            cluster.Set("Database", $"{Database.ConnectionString()};Maximum Pool Size=20");
        }
        else if (variant == Variant.Unguarded)
        {
            cluster.Set("Storage:GuardTransactions", "false");
        }

        await cluster.StartAsync();
        await ConnectAsync(SiloProcessCluster.ClusterId, cluster.Hosts);
        await (guest is null ? Task.CompletedTask : ConnectAsync("green", [guest]));
        _ = MeasureCalmAsync(cluster.Scope.AddClient(new PeriodicTimer(TimeSpan.FromMilliseconds(200))));
    }

    private Task ConnectAsync(string clusterId, SiloProcess[] silos)
    {
        var host = cluster.Scope.AddClient(SiloClients.Build(
            SiloProcessCluster.ClusterId,
            Array.ConvertAll(silos, static silo => silo.Gateway),
            client => client.Configure<ClusterOptions>(ids => ids.ClusterId = clusterId).UseTransactions()
                .Services.Hurry<ClientMessagingOptions>(
                    calls => calls.ResponseTimeout = isHurried ? TimeSpan.FromSeconds(10) : calls.ResponseTimeout)));
        _clients.Add(host.Services);
        return host.StartAsync();
    }

    private async Task MeasureCalmAsync(PeriodicTimer timer)
    {
        for (var clock = Stopwatch.StartNew(); await timer.WaitForNextTickAsync(); clock.Restart())
        {
            var isCalm = !HasFault && cluster.Silos.All(static silo => silo.IsReady);
            Interlocked.Add(ref _calmTicks, isCalm ? clock.Elapsed.Ticks : 0);
        }
    }
}
