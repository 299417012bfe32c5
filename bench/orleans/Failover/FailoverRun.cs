using System.Collections.Concurrent;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Bench;

/// <summary>What holds the membership and the states.</summary>
internal enum FailoverSystem
{
    Nodes,

    /// <summary>Nodes, with the grain directory in registers.</summary>
    Registers,
    AdoNet,

    /// <summary>ADO.NET, with a <c>ProbeTimeout</c> of 1 s.</summary>
    Tuned,
}

/// <summary>What happens to the last silo, or to each in turn.</summary>
internal enum FailoverEvent
{
    Kill,

    /// <summary>The kill meets a transaction that the silo coordinates, and another silo has prepared.</summary>
    KillInCommit,
    Freeze,
    Stop,
    Rolling,
}

/// <summary>One event in a new cluster of three silos. The first silo and a client make the calls.</summary>
internal sealed class FailoverRun(FailoverSystem system, string[] settings) : IAsyncDisposable
{
    private const int Silos = 3;
    private const int Alarms = 12;

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(10);

    private readonly TemporaryFolder _folder = new("caspaxos-bench-");
    private readonly List<LoggedProcess> _silos = [];
    private readonly ConcurrentQueue<TimedCall> _clientCalls = [];
    private PostgresServer? _postgres;
    private IHost? _client;

    public IEnumerable<string> Logs => _silos.Select(static silo => silo.ReadLog())
        .Append(string.Concat(_clientCalls.Select(static call => $"{call}\n")));

    private string Flag => _folder.PathOf("load");

    private string Trigger => _folder.PathOf("trigger");

    public async Task<FailoverResult> MeasureAsync(FailoverEvent what)
    {
        var cluster = await StartAsync();
        await Task.WhenAll(Enumerable.Range(0, Alarms).Select(key => cluster.GetGrain<IAlarmGrain>(key).SetAsync()));
        await File.WriteAllTextAsync(Flag, "");
        var continues = true;
        var load = new FailoverLoad(cluster, _clientCalls.Enqueue).RunInClientAsync(() => continues);
        await Task.Delay(WarmUp);

        if (what == FailoverEvent.KillInCommit)
        {
            await File.WriteAllTextAsync(Trigger, "");
            await _silos[^1].WaitForExitAsync();
        }

        var began = TimedCall.Now;
        await CauseAsync(what);
        await WaitForAsync(_silos[0], $"\"{FailoverSilo.Evictions}\"");
        await Task.Delay(Aftermath);
        continues = false;
        await Task.WhenAll(load, EndLoadAsync());

        var ended = TimedCall.Now;
        var calls = Logs.SelectMany(TimedCall.ReadAll).ToLookup(static call => call.Kind);
        if (what == FailoverEvent.Freeze)
        {
            // A client of ADO.NET may still use the frozen gateway.
            await _silos[^1].KillAsync();
            await Task.Delay(Aftermath / 5);
        }

        var counts = await Task.WhenAll(Enumerable.Range(0, FailoverLoad.Tallies)
            .Select(async key => await cluster.GetGrain<ITallyGrain>(key).AddAsync() - 1));
        return new(calls, counts, began, ended);
    }

    public async ValueTask DisposeAsync()
    {
        await (_client?.StopAsync() ?? Task.CompletedTask);
        _client?.Dispose();
        await Task.WhenAll(_silos.Select(static silo => silo.DisposeAsync().AsTask()));
        await (_postgres?.DisposeAsync() ?? ValueTask.CompletedTask);
        _folder.Dispose();
    }

    private static Task WaitForAsync(LoggedProcess silo, string text, int times = 1) =>
        Eventually.HoldsAsync(async () =>
        {
            await Task.Delay(500); // Reading the log must not take the processor from the silos.
            return silo.ReadLog().AsSpan().Count(text) >= times
                || (silo.Id is null ? throw new InvalidOperationException($"A silo ended: {silo.ReadLog()}") : false);
        });

    private static async Task RestartAsync(LoggedProcess silo)
    {
        await silo.StopAsync();
        silo.Start();
        await WaitForAsync(silo, ApplicationSilo.Started, times: 2);
    }

    private async Task CauseAsync(FailoverEvent what)
    {
        switch (what)
        {
            case FailoverEvent.Kill or FailoverEvent.KillInCommit:
                await _silos[^1].KillAsync();
                break;
            case FailoverEvent.Freeze:
                _silos[^1].Pause();
                break;
            case FailoverEvent.Stop:
                _silos[^1].Terminate();
                break;
            default:
                await RestartAsync(_silos[2]);
                await RestartAsync(_silos[1]);
                await Task.Delay(Aftermath / 2);
                await EndLoadAsync();
                await RestartAsync(_silos[0]);
                break;
        }
    }

    private Task EndLoadAsync()
    {
        File.Delete(Flag);
        return WaitForAsync(_silos[0], FailoverSilo.LoadEnded);
    }

    private async Task<IClusterClient> StartAsync()
    {
        Uri[] nodes = [.. Enumerable.Range(0, Silos).Select(_ => new Uri($"http://127.0.0.1:{FreePorts.Next()}"))];
        var shared = await PrepareAsync();
        for (var i = 0; i < Silos; i++)
        {
            var own = TestNodes.SettingsOf(nodes, i, _folder.PathOf($"node-{i}"));
            (own["Port"], own["Gateway"]) = ($"{FreePorts.Next()}", $"{FreePorts.Next()}");
            _silos.Add(new LoggedProcess(
                _folder.PathOf($"silo-{i}.log"),
                [
                    "dotnet", "exec", typeof(FailoverSilo).Assembly.Location, FailoverSilo.Command,
                    .. own.Concat(shared).Select(static setting => $"{setting.Key}={setting.Value}"), .. settings,
                    .. i == 0 ? [$"Load={Flag}"] : Array.Empty<string>(),
                    .. i == Silos - 1 ? [$"Trigger={Trigger}"] : Array.Empty<string>(),
                ]));
            _silos[i].Start();
        }

        await (_postgres is null ? TestNodes.InitializeAsync(nodes) : Task.CompletedTask);
        await Task.WhenAll(_silos.Select(static silo => WaitForAsync(silo, ApplicationSilo.Started)));
        _client = await new HostBuilder()
            .UseOrleansClient(client => Connect(client, nodes, shared.GetValueOrDefault("Clustering"))).StartAsync();
        return _client.Services.GetRequiredService<IClusterClient>();
    }

    private static void Connect(IClientBuilder client, Uri[] nodes, string? database)
    {
        if (database is not null)
        {
            client.UseAdoNetClustering(
                options => (options.Invariant, options.ConnectionString) = (FailoverSilo.Invariant, database));
            return;
        }

        client.UseCasPaxosCluster(options =>
        {
            Array.ForEach(nodes, node => options.Nodes.Add(node.OriginalString));
            options.ClientSecrets.Add(SiloProcessCluster.ClientSecret);
        });
    }

    private async Task<Dictionary<string, string>> PrepareAsync()
    {
        var shared = new Dictionary<string, string>
        {
            ["CasPaxos:Cluster:ClientSecrets:0"] = SiloProcessCluster.ClientSecret,
            ["CasPaxos:Cluster:GrainDirectory"] = system == FailoverSystem.Registers ? "Registers" : "Orleans",
        };
        if (system is FailoverSystem.AdoNet or FailoverSystem.Tuned)
        {
            // Each silo has three pools, and a frozen one keeps its connections.
            _postgres = await PostgresServer.StartAsync(
                new() { Settings = new Dictionary<string, string> { ["max_connections"] = "300" } });
            shared["Database"] = await GrainSilo.CreateTablesAsync(_postgres.ConnectionString());
            shared["Alarms"] = await GrainSilo.CreateTablesAsync(_postgres.ConnectionString(), "reminders");
            shared["Clustering"] = await GrainSilo.CreateTablesAsync(_postgres.ConnectionString(), "clustering");
        }

        if (system == FailoverSystem.Tuned)
        {
            shared["Membership:ProbeTimeout"] = "00:00:01";
        }

        return shared;
    }
}
