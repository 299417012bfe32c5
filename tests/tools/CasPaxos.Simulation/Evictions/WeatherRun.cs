using CasPaxos.Orleans.Failover;

namespace CasPaxos.Simulation.Evictions;

/// <summary>
/// Puts a cluster through spells of <see cref="Weather"/>, and at the end through a real loss. Nobody may be evicted
/// who was away for less than the pause limit, or in trouble for less than 44 s. The dead must be evicted in time.
/// </summary>
internal sealed class WeatherRun
{
    private const int Second = WeatherSilo.TicksPerSecond;

    private static readonly Trouble[] Passing =
        [.. Enum.GetValues<Trouble>().Where(static one => one < Trouble.Starved)];

    /// <summary>The round trips from three regions to a quorum, in milliseconds.</summary>
    private static readonly int[][] Regions = [[20, 20, 35], [22, 22, 169], [169, 169, 190], [190, 190, 190]];

    private readonly SimulationRandom _random;
    private readonly WeatherCluster _cluster;
    private readonly int _limit;

    /// <summary>For how many seconds a slow check may keep an observer from its questions.</summary>
    private readonly int _check;

    private readonly HashSet<WeatherSilo> _mayGo = [];

    /// <summary>The first and the last tick of the latest bad weather.</summary>
    private (int From, int Until) _trouble;
    private int _awayTicks;
    private int _evicted;
    private string? _violation;

    private WeatherRun(long seed)
    {
        _random = new SimulationRandom(seed);
        _limit = _random.Pick<int>([9, 15, 15, 15, 35, 60]);
        var trips = _random.Chance(0.3) ? _random.Pick<int[]>(Regions) : null;
        var silos = _random.Chance(0.04) ? 33 : _random.Pick<int>([3, 4, 4, 6]);
        _check = trips is null ? 0 : (int)WatchTime.GapMax.TotalSeconds;
        _cluster = new WeatherCluster(_random, silos, _limit, trips) { OnEvicted = Judge };
    }

    private WeatherSilo[] Silos => _cluster.Silos;

    public static (string? Violation, int Evicted, int Refused) Run(long seed)
    {
        var run = new WeatherRun(seed);
        for (var episodes = run.Silos.Length > 10 ? 1 : 3; episodes > 0; episodes--)
        {
            run.RunEpisode();
        }

        run.RunEnd();
        return (run._violation, run._evicted, run._cluster.Refused);
    }

    private void RunEpisode()
    {
        var victim = _random.Between(1, Silos.Length - 1);
        for (var spells = _random.Between(1, 4); spells > 0; spells--)
        {
            var trouble = _random.Chance(0.3) ? Trouble.Blackout : _random.Pick<Trouble>(Passing);
            var weather = new Weather(trouble, victim);
            var least = (weather.SecondsMin + _check) * Second;
            var justInTime = Math.Max(least, (_limit * Second) - 1);
            Pass(weather, _random.Pick<int>([least, justInTime, _random.Between(least, 30 * Second)]));
        }

        Pass(default, (2 + _check) * Second);
        _cluster.Replace();
        Pass(default, _random.Between(1, 10 * Second));
    }

    private void RunEnd()
    {
        // An old connection may cause another eviction, which would make this one wait.
        for (var seconds = 0; seconds < 125 && !_cluster.Calls.IsUseful; seconds++)
        {
            Pass(default, Second);
        }

        _cluster.Replace();
        Pass(default, Second);
        RunLoss(kind: _random.Between(0, 4));
    }

    private void RunLoss(int kind)
    {
        if (kind == 0)
        {
            RunRequest();
            return;
        }

        // Two nodes are left, so that there is a quorum.
        var (isCrash, isMass) = (kind % 2 == 0, kind > 2);
        WeatherSilo[] lost = isMass ? Silos[2..] : [Silos[_random.Between(1, Silos.Length - 1)]];
        Array.ForEach(lost, silo => (silo.IsDead, silo.HasCrashed) = (true, isCrash));
        var isQuick = isCrash && _limit <= 15 && Silos.Length <= 10;
        var seconds = isQuick ? (isMass ? 6 : 1) : _limit + (isMass ? 10 : 5);
        Require(lost, seconds);
    }

    /// <summary>The application asks for the eviction of a node that the quorum needs for a while.</summary>
    private void RunRequest()
    {
        var outage = new Weather(Trouble.Blackout, Victim: 1);
        Pass(outage, Second);
        _cluster.Accuse(Silos[0], Silos[2], EvictionCause.Request);
        Pass(outage, 5 * Second);
        _mayGo.Add(Silos[2]);
        Require([Silos[2]], seconds: 2);
    }

    private void Require(WeatherSilo[] evicted, int seconds)
    {
        seconds += 2 * _check; // The first heartbeat request and the last may be slow.
        _mayGo.UnionWith(evicted);
        Pass(default, seconds * Second);
        if (Array.Find(evicted, static silo => silo.EvictedAt is null) is { } stays)
        {
            _violation ??= $"{stays.Name} of {Silos.Length} has stayed for {seconds} s, with a limit of {_limit} s";
        }
    }

    private void Pass(Weather weather, int ticks)
    {
        _cluster.Weather = weather;
        for (var tick = 0; tick < ticks; tick++)
        {
            // A silo that still cannot be reached is back only when its first heartbeat is due.
            var isOnItsWay = _awayTicks > 0 && weather.LeavesOnlyHeartbeats && tick < 3 * Second;
            _awayTicks = weather.IsAway(Silos.Length) || isOnItsWay ? _awayTicks + 1 : 0;
            if (_awayTicks >= _limit * Second)
            {
                _mayGo.Add(Silos[weather.Victim]);
            }

            NoteTrouble(weather, tick);
            _cluster.Step();
        }

        if (weather.Trouble == Trouble.None)
        {
            _mayGo.Clear();
        }
    }

    /// <summary>
    /// A short break does not end the trouble. An outage of all does not count, and a long one makes it count anew.
    /// </summary>
    private void NoteTrouble(Weather weather, int tick)
    {
        var (now, outage) = (_cluster.Now, weather.Trouble >= Trouble.NoQuorum ? tick : 0);
        if (weather.Trouble != Trouble.None)
        {
            var from = _trouble.From + (outage > 7 * Second ? 1 : 0);
            _trouble = (outage > 22 * Second || now - _trouble.Until >= 5 * Second ? now : from, now);
        }
    }

    /// <summary>A cut may count from the round before it. Mixed spells leave it open which end is the cause.</summary>
    private bool IsUseless(WeatherSilo observer, WeatherSilo silo) =>
        _cluster.Calls.SilenceOf(observer, silo) >= 170 * Second
        || (_cluster.Now - _trouble.Until < 5 * Second
            && _cluster.Now - _trouble.From >= Math.Max(44, _limit) * Second);

    private void Judge(WeatherSilo observer, WeatherSilo silo, EvictionCause cause)
    {
        _evicted++;
        if (!_mayGo.Contains(silo) && !(cause == EvictionCause.Unreachable && IsUseless(observer, silo)))
        {
            _violation ??= $"{silo.Name} was evicted ({cause}) in the weather {_cluster.Weather.Trouble}, after " +
                $"{_awayTicks / Second} s away and {_cluster.Calls.SilenceOf(observer, silo) / Second} s without an " +
                $"answer to {observer.Name}, with a limit of {_limit} s";
        }
    }
}
