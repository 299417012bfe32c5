using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Transactions;

/// <summary>Three silos with their storage, a silo of a second cluster on the same states, and their clients.</summary>
internal sealed class BankCluster(TemporaryFolder folder, Variant variant, bool hasGuest) : IAsyncDisposable
{
    private const string Blue = "blue";
    private const string Green = "green";

    private readonly PeriodicTimer _supervision = new(TimeSpan.FromMilliseconds(200));
    private readonly List<IHost> _clients = [];
    private long _calmTicks;

    public List<Uri> Nodes { get; } =
        [.. Enumerable.Range(0, 3).Select(static _ => new Uri($"http://127.0.0.1:{FreePorts.Next()}"))];

    /// <summary>The silo of the second cluster comes last.</summary>
    public List<BankSilo> All { get; } = [];

    public List<BankSilo> Silos => All[..Nodes.Count];

    /// <summary>Null if the silos are nodes.</summary>
    public PostgresServer? Database { get; private set; }

    public bool HasFault { get; set; }

    /// <summary>A clock that runs only while there is no fault, and all silos serve.</summary>
    public TimeSpan Calm => new(Interlocked.Read(ref _calmTicks));

    public IServiceProvider ClientOf(bool isGuest) => _clients[isGuest ? 1 : 0].Services;

    public string DataOf(int node) => folder.PathOf($"node-{node}");

    public async Task StartAsync(string program)
    {
        if (variant == Variant.AdoNet)
        {
            Database = await PostgresServer.StartAsync();
            foreach (var script in (string[])["sql/orleans-storage/postgresql.sql", "sql/orleans/clustering.sql"])
            {
                await Database.ExecuteAsync(await File.ReadAllTextAsync(Checkout.PathOf(script)));
            }
        }

        All.AddRange(Enumerable.Range(0, Nodes.Count + (hasGuest ? 1 : 0))
            .Select(place => new BankSilo(folder, $"silo-{place}", SettingsOf(place)) { Program = program }));
        All.ForEach(static silo => silo.Release());
        _ = SuperviseAsync();
        var initializing = Database is null ? TestNodes.InitializeAsync(Nodes) : Task.CompletedTask;
        await WaitUntilReadyAsync();
        await initializing;
        await ConnectAsync(Blue, Silos);
        await (hasGuest ? ConnectAsync(Green, [All[^1]]) : Task.CompletedTask);
    }

    /// <summary>Orleans' own membership needs minutes to let a silo join beside dead ones.</summary>
    public async Task WaitUntilReadyAsync()
    {
        var began = Stopwatch.GetTimestamp();
        while (!All.TrueForAll(static silo => silo.IsReady))
        {
            await Task.Delay(Stopwatch.GetElapsedTime(began).TotalMinutes < 10 && All.Max(one => one.Attempts) < 8
                ? 100
                : throw new TimeoutException("A silo does not start. Its log is in artifacts/transfers."));
        }
    }

    public async ValueTask DisposeAsync()
    {
        _supervision.Dispose();
        await Task.WhenAll(All.Select(static silo => silo.DisposeAsync().AsTask()));
        await (Database?.DisposeAsync() ?? ValueTask.CompletedTask);
        _clients.ForEach(static client => client.Dispose());
    }

    private Dictionary<string, string> SettingsOf(int place)
    {
        var isGuest = place == Nodes.Count;
        var settings = Database is null
            ? TestNodes.SettingsOf(Nodes, isGuest ? null : place, DataOf(place))
            : new() { ["Database"] = $"{Database.ConnectionString()};Maximum Pool Size=20" };
        settings["ClusterId"] = isGuest ? Green : Blue;
        if (variant == Variant.Unguarded)
        {
            settings["Storage:GuardTransactions"] = "false";
        }

        return settings;
    }

    private async Task ConnectAsync(string cluster, List<BankSilo> silos)
    {
        _clients.Add(new HostBuilder().UseOrleansClient(client => client
            .Configure<ClusterOptions>(ids => (ids.ServiceId, ids.ClusterId) = ("bank", cluster))
            .Configure<GatewayOptions>(static gateways => gateways.GatewayListRefreshPeriod = TimeSpan.FromSeconds(5))
            .UseStaticClustering([.. silos.Select(static silo => silo.Gateway)]).UseTransactions()).Build());
        await _clients[^1].StartAsync();
    }

    private async Task SuperviseAsync()
    {
        for (var last = Stopwatch.GetTimestamp(); await _supervision.WaitForNextTickAsync();)
        {
            All.ForEach(static silo => silo.Supervise());
            var now = Stopwatch.GetTimestamp();
            if (!HasFault && All.TrueForAll(static silo => silo.IsReady))
            {
                Interlocked.Add(ref _calmTicks, Stopwatch.GetElapsedTime(last, now).Ticks);
            }

            last = now;
        }
    }
}
