using System.Diagnostics;

namespace CasPaxos.Orleans.Chaos;

/// <summary>What happens on an ordinary day in a cloud.</summary>
internal enum WeatherEvent
{
    /// <summary>A machine or a zone gets no packets, and sends none.</summary>
    Blackout,
    BlackoutOfAll,
    Pause,
    PauseOfAll,

    /// <summary>The packets to a machine are lost, or those from it.</summary>
    OneWay,

    /// <summary>The silos cannot reach one of them, but it reaches the nodes, and writes heartbeats.</summary>
    SiloPortCut,

    /// <summary>A third of the packets of a machine or a zone are lost.</summary>
    Loss,
    Resets,
    StalledDisk,

    /// <summary>A node moves to another machine, and the others still resolve its name to the old one.</summary>
    CachedName,

    /// <summary>The same, but a node and a plain silo take each other's addresses.</summary>
    ReusedAddress,

    /// <summary>Two plain silos stop in order, and the third one crashes.</summary>
    ScaleIn,
    LostZone,

    /// <summary>As <see cref="SiloPortCut"/>. This and the next kinds last until the cluster is useful again.</summary>
    LastingPortCut,

    /// <summary>Nobody can connect to a silo's port, or it can connect to no other one.</summary>
    LastingOneWay,

    /// <summary>Two silos cannot reach each other, but reach all others.</summary>
    LastingPartialCut,
    StarvedThreads,
}

/// <summary>Causes one event after the other under load. <see cref="WeatherSilos"/> judges the evictions.</summary>
/// <param name="sky">The network.</param>
/// <param name="silos">The silos.</param>
/// <param name="seed">Chooses the order, the victims and the durations.</param>
/// <param name="seconds">The duration of each fault; null to let the seed choose.</param>
internal sealed class WeatherRun(Sky sky, WeatherSilos silos, int seed, double? seconds)
{
    private const string Drop = "drop";

    /// <summary>Without the set, nftables 1.0.6 merges the comparisons, and drops the nodes' packets too.</summary>
    private const string SiloPorts = "tcp sport != { 0, 7070 } tcp dport != 7070 drop";

    private const string Reset = "tcp flags & rst == 0 reject with tcp reset";

    /// <summary>For the eviction of dead silos, beyond the limit. This gives 30 s at the default.</summary>
    private static readonly TimeSpan EvictionMax = TimeSpan.FromSeconds(15);

    private static readonly int[] All = [.. Enumerable.Range(0, WeatherSilos.Count)];

    private readonly Random _random = new(seed);

    public async Task<bool> RunAsync(WeatherEvent[] chosen, int rounds)
    {
        var load = new WeatherLoad(silos);
        using var end = new CancellationTokenSource();
        Report.Line($"A packet takes {(await sky.MeasureDelayAsync()).TotalMilliseconds:F1} ms between two zones.");
        await silos.StartAllAsync();
        var writing = load.RunAsync(end.Token);
        await using var zones = new ZoneClients(WeatherLoad.CallOtherGrainAsync);
        await zones.StartAsync(silos.Cluster);
        foreach (var one in Enumerable.Range(0, rounds).SelectMany(_ => chosen is [] ? ShuffleAll() : chosen))
        {
            // Old connections may still be silent when the next event begins.
            await Task.Delay(TimeSpan.FromSeconds(_random.Next(4, 8)));
            await SettleAsync(zones);
            await (one < WeatherEvent.LastingPortCut ? CauseAsync(one) : OutlastAsync(one, load));
        }

        await Task.Delay(EvictionMax);
        await SettleAsync(zones);
        await end.CancelAsync();
        await writing;
        Report.Line(await load.CheckAsync());
        sky.Folder.Delete(recursive: true);
        return true;
    }

    private async Task SettleAsync(ZoneClients zones)
    {
        await silos.SettleAsync();
        var problems = string.Join("; ", await zones.FindProblemsAsync());
        Expect.That(problems is "", $"After this event, {problems}.");
    }

    private WeatherEvent[] ShuffleAll()
    {
        var events = Enum.GetValues<WeatherEvent>();
        _random.Shuffle(events);
        return events;
    }

    private Task CauseAsync(WeatherEvent one)
    {
        var (silo, isInward) = (_random.Next(All.Length), _random.Next(2) == 0);
        var node = silo % WeatherSilos.Nodes;
        int[] zone = [node, node + WeatherSilos.Nodes];
        int[] some = _random.Next(3) == 0 ? zone : [silo];

        // Half of the faults end just in time.
        var (longest, any) = (Math.Min(30, silos.PauseLimit.TotalSeconds - 0.6), _random.Next(1, 31));
        var time = TimeSpan.FromSeconds(seconds ?? (_random.Next(2) == 0 ? longest : any));
        Report.Line($"{one}, with {time.TotalSeconds} s.");
        return one switch
        {
            WeatherEvent.Blackout => AwayAsync(some, () => FilterAsync(Around(some, Drop), time)),
            WeatherEvent.BlackoutOfAll => FilterAsync(static (_, _) => Drop, time),
            WeatherEvent.Pause => AwayAsync(some, () => PauseAsync(some, time)),
            WeatherEvent.PauseOfAll => PauseAsync(All, time),
            WeatherEvent.OneWay => AwayAsync([silo], () => FilterAsync(
                (from, to) => (isInward ? to : from) == silos.Places[silo] ? Drop : null, time)),
            WeatherEvent.SiloPortCut => FilterAsync(Around([silo], SiloPorts), time),
            WeatherEvent.Loss => FilterAsync(Around(some, "numgen random mod 3 == 0 drop"), time),
            WeatherEvent.Resets => AwayAsync(some, () => FilterAsync(Around(some, Reset), time)),
            WeatherEvent.StalledDisk => StallAsync(isInward ? [node] : [node, (node + 1) % WeatherSilos.Nodes], time),
            WeatherEvent.CachedName => MoveAsync([node], [FindFreePlace(node)], time),
            WeatherEvent.ReusedAddress => MoveAsync(zone, [silos.Places[zone[1]], silos.Places[zone[0]]], time),
            WeatherEvent.ScaleIn => ScaleInAsync(zone[1]),
            WeatherEvent.LostZone => LoseAsync(zone),
            _ => throw new UnreachableException(),
        };
    }

    /// <summary>One eviction at most must make the cluster useful within a minute, while the fault goes on.</summary>
    private async Task OutlastAsync(WeatherEvent one, WeatherLoad load)
    {
        var (silo, isInward) = (_random.Next(All.Length), _random.Next(2) == 0);
        int[] some = one == WeatherEvent.LastingPartialCut
            ? [silo, (silo + _random.Next(1, All.Length)) % All.Length]
            : [silo];
        var places = Array.ConvertAll(some, end => silos.Places[end]);
        Report.Line($"{one}: silo {string.Join(" and ", some)}.");
        var clock = Stopwatch.StartNew();
        await (one switch
        {
            WeatherEvent.LastingPortCut => sky.FilterAsync(Around(some, SiloPorts)),
            WeatherEvent.LastingOneWay => sky.FilterAsync(
                (from, to) => (isInward ? to : from) == places[0] ? $"tcp dport {WeatherSilos.SiloPort} drop" : null),
            WeatherEvent.LastingPartialCut =>
                sky.FilterAsync((from, to) => places.Contains(from) && places.Contains(to) ? Drop : null),
            _ => load.StarveAsync(silo),
        });

        // A one-way cut may spare all of Orleans' connections, and then needs no eviction.
        var limit = TimeSpan.FromSeconds(Math.Max(60, silos.PauseLimit.TotalSeconds + 20)) + EvictionMax;
        var evicted = await silos.WaitForOneAsync(some, limit);
        Expect.That(evicted is [_] || one == WeatherEvent.LastingOneWay, $"A useless silo has stayed for {limit}.");
        await load.RequireUsefulAsync([.. All.Except(evicted)]);
        Report.Line($"  The cluster is useful after {clock.Elapsed.TotalSeconds:F1} s.");

        // A starved silo may be too slow to read the news.
        await Task.WhenAll(evicted.Select(ended => one == WeatherEvent.StarvedThreads
            ? silos[ended].KillAsync()
            : silos[ended].WaitForExitAsync(TimeSpan.FromMinutes(1))));
        await sky.ClearAsync();
        await silos.StartAsync(evicted);
    }

    private Func<int, int, string?> Around(int[] some, string verdict)
    {
        var places = Array.ConvertAll(some, silo => silos.Places[silo]);
        return (from, to) => places.Contains(from) != places.Contains(to) ? verdict : null;
    }

    private int FindFreePlace(int zone) =>
        Enumerable.Range(0, Sky.Places).Except(silos.Places).First(place => place % Sky.Zones == zone);

    /// <summary>The time is measured, because a busy machine may lift a fault late.</summary>
    private async Task AwayAsync(int[] some, Func<Task> fault)
    {
        var clock = Stopwatch.StartNew();
        await fault();
        Report.Line($"  Away for {clock.Elapsed.TotalSeconds:F1} s: silo {string.Join(" and ", some)}.");
        silos.Excuse(clock.Elapsed >= silos.PauseLimit ? some : []);
    }

    private async Task FilterAsync(Func<int, int, string?> verdictOf, TimeSpan time)
    {
        await Task.WhenAll(sky.FilterAsync(verdictOf), Task.Delay(time));
        await sky.ClearAsync();
    }

    private async Task PauseAsync(int[] some, TimeSpan time)
    {
        Array.ForEach(some, silo => silos[silo].Pause());
        await Task.Delay(time);
        Array.ForEach(some, silo => silos[silo].Resume());
    }

    private Task StallAsync(int[] nodes, TimeSpan time) => Task.WhenAll(nodes.Select(async node =>
    {
        await silos.Cluster.Disks[node].FreezeAsync();
        await Task.Delay(time);
        await silos.Cluster.Disks[node].ThawAsync();
    }));

    /// <summary>The old processes vanish without a word, as their machines would.</summary>
    private async Task MoveAsync(int[] some, int[] places, TimeSpan cached)
    {
        await sky.FilterAsync(Around(some, Drop));
        await silos.KillAsync(some);
        await sky.FilterAsync(Around([.. some.Where(silo => !places.Contains(silos.Places[silo]))], Drop));
        some.Zip(places).ToList().ForEach(move => silos.Places[move.First] = move.Second);
        var nodes = silos.Places[..WeatherSilos.Nodes];
        await sky.PublishAsync(nodes, places);
        var started = silos.StartAsync(some);
        await Task.Delay(cached);
        await sky.PublishAsync(nodes, Enumerable.Range(0, Sky.Places));
        await started;
        await silos.WaitForEvictionsAsync(silos.PauseLimit + EvictionMax);
        await sky.ClearAsync();
    }

    private async Task ScaleInAsync(int crashing)
    {
        var plain = All[WeatherSilos.Nodes..];
        await Task.WhenAll(plain.Except([crashing]).Select(silo => silos[silo].StopAsync()));
        await EvictAsync([crashing], silos.HasRaisedLimit ? silos.PauseLimit + EvictionMax : silos.PauseLimit);
        await silos.StartAsync(plain);
    }

    private async Task LoseAsync(int[] zone)
    {
        await sky.FilterAsync(Around(zone, Drop));
        await EvictAsync(zone, silos.PauseLimit + EvictionMax);
        await sky.ClearAsync();
        await silos.StartAsync(zone);
    }

    private async Task EvictAsync(int[] some, TimeSpan limit)
    {
        await silos.KillAsync(some);
        var time = await silos.WaitForEvictionsAsync(limit);
        Report.Line($"  Evicted after {time.TotalSeconds:F1} s: silo {string.Join(" and ", some)}.");
    }
}
