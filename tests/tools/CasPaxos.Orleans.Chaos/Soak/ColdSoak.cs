using System.Collections.Concurrent;
using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing.Disks;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// What a soak test adds on modelled network disks: ten times as many states as are cached, an overload with
/// commands, a restart and a replacement. No command may fail, and no call unless a silo is stopping or starting.
/// </summary>
internal sealed class ColdSoak(ApplicationCluster cluster, int stored)
{
    private const int OverloadCallers = 500, OverloadSlowness = 10;

    private static readonly TimeSpan Overload = TimeSpan.FromSeconds(40);

    private static readonly string[] ShortCommands =
    [
        "status", "put by-hand/1 yes", "get by-hand/1", "list --limit 200", "verify --prefix by-hand/",
        "export - --prefix by-hand/", "cluster show", "expiry status",
    ];

    private readonly ArchiveLoad _archive = new(cluster, stored, seconds: 100);
    private readonly ConcurrentQueue<string> _failures = [];
    private volatile bool _isRestarting;
    private bool _hasShownOverload;
    private int _excused;
    private long _cacheBytes;

    /// <summary>Starts the silos, stores the states, and holds them down, to start with empty caches.</summary>
    public async Task FillAsync()
    {
        await cluster.StartAsync();
        await TimeAsync($"To store {stored:N0} states", _archive.FillAsync);
        await Task.WhenAll(cluster.Hosts.Select(static node => node.HoldDownAsync(isOrderly: true)));
        _cacheBytes = cluster.StoreBytes / 10;
        SetSlowness(1);
        cluster.CallFailed = NoteFailure;
    }

    /// <summary>Reports how much of the busiest disk the periodic jobs take. Call it while there is no load.</summary>
    public async Task WatchIdleDisksAsync()
    {
        var (seconds, operations, megabytes) =
            await CloudDisk.MeasureAsync(cluster.CloudDisks, static () => Task.Delay(TimeSpan.FromSeconds(40)));
        Report.Line(
            $"Without load, a disk has up to {operations / seconds:N0} operations and {megabytes / seconds:N1} MB " +
            "a second.");
    }

    public Task LoadAsync(int rate, CancellationToken end) => _archive.RunAsync(rate, TimeSpan.FromSeconds(1), end);

    /// <returns>The number of restarts.</returns>
    public async Task<int> ActAsync(TimeSpan pause)
    {
        var admin = new EventOperator(cluster, new Timeline())
        {
            CommandTime = TimeSpan.FromHours(2),
            KeepsTimeout = true,
        };
        var (silo, slot) = (cluster.Hosts[^1], await admin.FindSlotAsync(cluster.Hosts[^1]));
        await Task.Delay(pause);
        await OverloadAsync(admin);
        await Task.Delay(pause);
        await RestartAsync(silo, losesData: false);
        await Task.Delay(pause);
        await RestartAsync(silo, losesData: true);
        await TimeAsync("The replacement", () => admin.RunOnceAsync(
            $"cluster replace --slot {slot} --with {cluster.Members[silo.Number].Seed}"));
        await cluster.WaitUntilReadyAsync([silo]);
        silo.TakesCalls = true;
        return 2;
    }

    /// <summary>Call it after the load. Returns the problems.</summary>
    public async Task<IEnumerable<string>> CheckAsync()
    {
        await WatchIdleDisksAsync();
        await TimeAsync("To list all states", _archive.CheckAsync);
        Report.Line($"{_archive.Changes:N0} states were changed. Calls that failed in a restart: {_excused}.");

        // The health also says whether both kinds of backups have been written.
        var health = await _archive.AskHealthAsync();
        var isWell = health.StartsWith("Healthy", StringComparison.Ordinal)
            && !health.Contains("no good backup", StringComparison.Ordinal);
        return _failures.Take(10).Select(one => $"One of {_failures.Count} calls has failed at {one}")
            .Concat(_hasShownOverload ? [] : ["The health has not shown the overload."])
            .Concat(isWell ? [] : [$"The health is {health}"]);
    }

    private static async Task TimeAsync(string work, Func<Task> runAsync)
    {
        var clock = Stopwatch.StartNew();
        await runAsync();
        Report.Line($"{work} has taken {clock.Elapsed.TotalSeconds:N0} s.");
    }

    private void SetSlowness(int slowness) => cluster.CloudDisks.ForEach(disk => disk.TurnOn(_cacheBytes, slowness));

    private void NoteFailure(string failure)
    {
        if (_isRestarting)
        {
            Interlocked.Increment(ref _excused);
        }
        else
        {
            _failures.Enqueue($"{DateTime.Now:T}: {failure}");
        }
    }

    /// <summary>The overload outlasts the short commands. The backup begins in it, and ends later.</summary>
    private async Task OverloadAsync(EventOperator admin)
    {
        using var end = new CancellationTokenSource();
        var before = _archive.Changes;
        SetSlowness(OverloadSlowness);
        var load = Task.WhenAll(
            _archive.RunAsync(OverloadCallers, TimeSpan.Zero, end.Token), WatchHealthAsync(end.Token));
        await Task.Delay(Overload / 2);
        var backup = TimeAsync(
            "A backup", () => admin.RunOnceAsync($"backup {cluster.Scope.PathOf()}/by-hand.jsonl --one-moment"));
        try
        {
            foreach (var command in ShortCommands)
            {
                await admin.RunOnceAsync(command);
            }
        }
        finally
        {
            end.CancelAfter(Overload / 2);
            await load;
        }

        SetSlowness(1);
        Report.Line(
            $"Overloaded disks have taken {_archive.Changes - before:N0} changes. So far, {_failures.Count} calls " +
            $"have failed. The health has shown it: {_hasShownOverload}.");
        await backup;
    }

    /// <summary>If all silos were unhealthy, a load balancer would send them no calls at all.</summary>
    private async Task WatchHealthAsync(CancellationToken end)
    {
        for (; !end.IsCancellationRequested; await Task.Delay(TimeSpan.FromSeconds(2), CancellationToken.None))
        {
            var health = await _archive.AskHealthAsync();
            _hasShownOverload |= health.Contains("is overloaded", StringComparison.Ordinal);
            if (health.StartsWith("Unhealthy", StringComparison.Ordinal))
            {
                NoteFailure(health);
            }
        }
    }

    private async Task RestartAsync(SiloProcess silo, bool losesData)
    {
        Report.Line($"Silo {silo.Number} is stopped, and started again{(losesData ? " without its data" : "")}.");
        (_isRestarting, silo.TakesCalls) = (true, false);
        await silo.HoldDownAsync(isOrderly: true);
        if (losesData)
        {
            await cluster.WipeAsync(silo, takesNewAddress: true);
        }

        silo.Release();
        await Task.Delay(TimeSpan.FromSeconds(30)); // Orleans' response timeout.
        await cluster.WaitUntilReadyAsync(losesData ? [] : [silo]);
        (_isRestarting, silo.TakesCalls) = (false, !losesData);
    }
}
