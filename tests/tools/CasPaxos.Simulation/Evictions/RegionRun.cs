namespace CasPaxos.Simulation.Evictions;

/// <summary>
/// Two cases of slow heartbeat requests between regions, which <see cref="WeatherRun"/> draws too seldom.
/// </summary>
internal sealed class RegionRun
{
    private const int Second = WeatherSilo.TicksPerSecond;

    private readonly WeatherCluster _cluster;
    private readonly List<WeatherSilo> _evicted = [];

    private RegionRun(SimulationRandom random, int silos, int limit) =>
        _cluster = new(random, silos, limit, [169, 190, 190]) { OnEvicted = (_, silo, _) => _evicted.Add(silo) };

    public static string? Run(long seed)
    {
        var random = new SimulationRandom(seed);
        if (!random.Chance(0.25))
        {
            return new RegionRun(random, silos: 4, limit: 9).ReturnInTime(seconds: 9);
        }

        // With bad luck, a conflict makes each observer count anew. Then only rule F12 bounds the time.
        for (var trials = 0; trials < 3; trials++)
        {
            switch (new RegionRun(random, silos: 11, limit: 15).LoseOne())
            {
                case null:
                    return "A dead silo has stayed for a minute among ten observers, or a living one was evicted";
                case <= 30:
                    return null;
            }
        }

        return "A dead silo has stayed for over 30 s among ten observers, three times in a row";
    }

    /// <summary>Returns the seconds until the dead silo alone is evicted; null for more than a minute.</summary>
    private int? LoseOne()
    {
        var (lost, seconds) = (_cluster.Silos[^1], 0);
        Pass(default, Second);
        lost.IsDead = true;
        for (; seconds < 60 && _evicted.Count == 0; seconds++)
        {
            Pass(default, Second);
        }

        return _evicted.SequenceEqual([lost]) ? seconds : null;
    }

    /// <summary>
    /// A silo is back just within the limit, while its observers may be waiting for a heartbeat request. At first, it
    /// only answers their questions.
    /// </summary>
    private string? ReturnInTime(int seconds)
    {
        _cluster.RequestRegister.DelayMax = TimeSpan.FromSeconds(3.5);
        Pass(new(Trouble.Blackout, Victim: 3), (seconds * Second) - 1);
        Pass(new(Trouble.Outbound, Victim: 3), 7 * Second);
        return _evicted is [var silo, ..] ? $"{silo.Name} was back within {seconds} s, but was evicted" : null;
    }

    private void Pass(Weather weather, int ticks)
    {
        _cluster.Weather = weather;
        for (var tick = 0; tick < ticks; tick++)
        {
            _cluster.Step();
        }
    }
}
