namespace CasPaxos.Simulation.Evictions;

/// <summary>
/// Puts a cluster through <see cref="Weather"/> that does not end. Within a minute, its silos must be able to call each
/// other again, with the fewest evictions. Only a node that a quorum needs, and most of the silos, may stay.
/// </summary>
internal sealed class LastingRun
{
    private const int Second = WeatherSilo.TicksPerSecond;

    private static readonly Trouble[] OfOne =
    [
        Trouble.Inbound, Trouble.Outbound, Trouble.SiloPorts, Trouble.OneFriend, Trouble.Starved, Trouble.Stuck,
    ];

    private readonly SimulationRandom _random;
    private readonly WeatherCluster _cluster;
    private readonly int _limit;
    private readonly List<int> _evicted = [];
    private readonly HashSet<int> _notLive = [];
    private string? _violation;

    private LastingRun(long seed)
    {
        _random = new SimulationRandom(seed);
        _limit = _random.Pick<int>([9, 15, 15, 35]);
        var silos = _random.Chance(0.06) ? 33 : _random.Pick<int>([3, 4, 5, 6, 6]);
        _cluster = new WeatherCluster(_random, silos, _limit) { OnEvicted = (_, silo, _) => _evicted.Add(silo.Place) };
    }

    private int Count => _cluster.Silos.Length;

    public static string? Run(long seed)
    {
        var run = new LastingRun(seed);
        Action[] kinds =
        [
            run.CutOne, run.CutOne, run.CutPair, run.Split, run.CutNeeded, run.CutAll, run.CutInTurn, run.BlockOne,
            run.BlockMost, run.StarveBesideStalls,
        ];
        run.Pass(default, 5);
        kinds[run._random.Between(0, kinds.Length - 1)]();
        return run._violation;
    }

    private void CutOne()
    {
        var weather = new Weather(_random.Pick<Trouble>(OfOne), _random.Between(1, Count - 1));
        if (weather.Trouble == Trouble.OneFriend && Count == 3)
        {
            CutPair();
            return;
        }

        // For a silo that is stuck, the minute begins with Orleans' votes.
        Pass(weather, weather.Trouble == Trouble.Stuck ? 75 : 60);
        Require(_cluster.Calls.IsUseful && _evicted.TrueForAll(place => place == weather.Victim));
        Require(_notLive.All(place => place == weather.Victim));
    }

    /// <summary>In a large cluster, it takes a round for each silo to find the cut.</summary>
    private void CutPair()
    {
        var weather = new Weather(Trouble.Pair, _random.Between(1, Count - 1));
        Pass(weather, Count > 11 ? 60 + Count : 60);
        Require(_cluster.Calls.IsUseful && _evicted.Count == 1 && _notLive.Count == 0);
    }

    /// <summary>The smaller side has no node.</summary>
    private void Split()
    {
        var first = Math.Max(3, Count - ((Count - 1) / 2));
        Pass(new(Trouble.Split, first), Count > 11 ? 90 : 60);
        Require(_cluster.Calls.IsUseful && _evicted.TrueForAll(place => place >= first));
    }

    private void CutNeeded()
    {
        (_cluster.Silos[2].IsDead, _cluster.Silos[2].HasCrashed) = (true, true);
        Pass(default, _limit + 5);
        var trouble = Count > 4 && _random.Chance(0.5) ? Trouble.TwoPairs : Trouble.SiloPorts;
        Pass(new(trouble, Victim: 1), 80);
        var isCutOff = Count > 3 && trouble == Trouble.SiloPorts;
        Require(_evicted is [2] && _notLive.SetEquals(isCutOff ? [1] : Array.Empty<int>()));
    }

    /// <summary>Afterwards, the old connections come back one by one.</summary>
    private void CutAll()
    {
        var trouble = _random.Pick<Trouble>([Trouble.SiloPortsOfAll, Trouble.BlackoutOfAll]);
        Pass(new(Trouble.SiloPorts, Victim: 1), _random.Between(0, 30));
        Pass(new(trouble, Victim: 1), _random.Between(60, 150));
        Pass(new(Trouble.SiloPorts, Victim: 1), _random.Between(0, 30));
        Pass(default, 125);
        Require(_cluster.Calls.IsUseful && _evicted.Count == 0 && _notLive.Count == 0);
    }

    /// <summary>An overload moves on to the next silo after each eviction, and must not take most of them.</summary>
    private void CutInTurn()
    {
        for (var place = Count - 1; place > 0 && place > Count - 5; place--)
        {
            Pass(new(Trouble.Starved, place), 60);
        }

        Require(_evicted.Count == Math.Min(4, Count / 2));
    }

    /// <summary>What starves one silo delays the checks of all others too, again and again.</summary>
    private void StarveBesideStalls()
    {
        var weather = new Weather(Trouble.Starved, _random.Between(1, Count - 1));
        for (var stalls = 0; stalls < 4; stalls++)
        {
            Pass(weather, _random.Between(16, 25));
            _cluster.Calls.AreChecksLate = true;
            Pass(weather, _random.Between(6, 15));
            _cluster.Calls.AreChecksLate = false;
        }

        Require(_cluster.Calls.IsUseful && _evicted.SequenceEqual([weather.Victim]));
    }

    /// <summary>A thread pool is blocked for under 30 s, which is harmless, and then for good.</summary>
    private void BlockOne()
    {
        var silo = _cluster.Silos[_random.Between(1, Count - 1)];
        silo.BlockedAt = _cluster.Now;
        Pass(default, _random.Pick<int>([29, _random.Between(1, 29)]));
        silo.BlockedAt = null;
        Pass(default, _random.Between(3, 50));
        Require(_cluster.Calls.IsUseful && _evicted.Count == 0 && _notLive.Count == 0);

        silo.BlockedAt = _cluster.Now;
        Pass(default, 60);
        Require(_cluster.Calls.IsUseful && _evicted.SequenceEqual([silo.Place]));
    }

    /// <summary>
    /// Rule F12 spares most of the silos, so only the end of the spare heartbeats evicts them. In a large cluster, some
    /// send their heartbeats only to blocked silos, and go earlier.
    /// </summary>
    private void BlockMost()
    {
        Array.ForEach(_cluster.Silos[2..], silo => silo.BlockedAt = _cluster.Now);
        Pass(default, 29);
        Require(_evicted.Count == 0 || Count > 11);
        Pass(default, _limit + 12);
        Require(_cluster.Calls.IsUseful && _evicted.Order().SequenceEqual(Enumerable.Range(2, Count - 2)));
    }

    private void Pass(Weather weather, int seconds)
    {
        _cluster.Weather = weather;
        for (var tick = 0; tick < seconds * Second; tick++)
        {
            _cluster.Step();
            _notLive.UnionWith(
                from silo in _cluster.Silos where silo.EvictedAt is null && !_cluster.Calls.IsLive(silo)
                select silo.Place);
        }
    }

    private void Require(bool holds)
    {
        if (!holds)
        {
            _violation ??= $"After {_cluster.Weather} among {Count} silos with a limit of {_limit} s, the cluster is " +
                $"{(_cluster.Calls.IsUseful ? "" : "not ")}useful. Evicted: {string.Join(' ', _evicted)}. " +
                $"Not live: {string.Join(' ', _notLive)}. Blocked: {_cluster.Silos.Count(one => one.IsBlocked)}";
        }
    }
}
