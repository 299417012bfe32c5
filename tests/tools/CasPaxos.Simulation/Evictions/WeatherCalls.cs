using CasPaxos.Orleans.Failover;

namespace CasPaxos.Simulation.Evictions;

/// <summary>The calls between the silos of a cluster, which each judges with a real reachability.</summary>
internal sealed class WeatherCalls(WeatherCluster cluster, SimulationRandom random, TimeSpan pauseLimit)
{
    private const int Second = WeatherSilo.TicksPerSecond;

    /// <summary>By the places of its two ends.</summary>
    private readonly Way[,] _ways = new Way[cluster.Silos.Length, cluster.Silos.Length];

    private readonly Reachability<WeatherSilo>[] _views = new Reachability<WeatherSilo>[cluster.Silos.Length];
    private readonly int?[] _missedAt = new int?[cluster.Silos.Length];

    private IEnumerable<WeatherSilo> Active => cluster.Silos.Where(static silo => silo.EvictedAt is null);

    /// <summary>True if all silos of the membership can call each other.</summary>
    public bool IsUseful => Active.All(one => Active.All(other => one == other || Answers(one, other)));

    /// <summary>True while the machines are so busy that no check of the membership ends.</summary>
    public bool AreChecksLate { get; set; }

    public void OnJoined(int place)
    {
        _views[place] = new(ReachRules.LimitFor(pauseLimit));
        for (var other = 0; other < cluster.Silos.Length; other++)
        {
            var opens = random.Chance(0.5);
            (_ways[place, other], _ways[other, place]) = (new(opens), new(!opens));
        }
    }

    public bool IsLive(WeatherSilo silo) => !_views[silo.Place].IsCutOff(cluster.Clock);

    /// <summary>For how many ticks Orleans' connection between two silos has been silent.</summary>
    public int SilenceOf(WeatherSilo one, WeatherSilo other) =>
        cluster.Now - (_ways[one.Place, other.Place].LostAt ?? _ways[other.Place, one.Place].LostAt) ?? 0;

    public void Step()
    {
        foreach (var from in cluster.Silos)
        {
            foreach (var to in cluster.Silos)
            {
                _ways[from.Place, to.Place].Step(cluster.Now, cluster.Weather.Carries(from, to));
            }
        }
    }

    public void RunRound(WeatherSilo observer)
    {
        var (view, now) = (_views[observer.Place], cluster.Clock);
        foreach (var peer in view.BeginRound(now, [.. Active.Where(silo => silo != observer)], IsTroubled))
        {
            if (view.IsInDoubt(now, peer) && cluster.Weather.Connects(observer, peer) && !Misses(peer, observer, 1.5))
            {
                view.OnConnected(now, peer, isHeard: observer.Watched.ContainsKey(peer));
            }

            if (Answers(observer, peer))
            {
                view.OnAnswer(peer);
            }
        }

        if (view.NeedsCheck && !AreChecksLate && cluster.HasQuorum(observer))
        {
            Check(observer, view, now);
        }

        // Orleans votes against a silo that is stuck, and the sender of a heartbeat connection notices its end late.
        bool IsTroubled(WeatherSilo peer) => Misses(peer, observer, 1.5) || Misses(observer, peer, 6)
            || (IsStuck(observer, peer) && cluster.Now - cluster.WeatherSince > 15 * Second)
            || (peer.IsBlocked && observer.Suspects.ContainsKey(peer));
    }

    private void Check(WeatherSilo observer, Reachability<WeatherSilo> view, TimeSpan now)
    {
        view.OnCheck(now);
        view.FindMissed(now).ForEach(silo => _missedAt[silo.Place] = cluster.Now);
        if (cluster.Now - _missedAt[observer.Place] <= Second)
        {
            view.OnMissed(now);
        }

        var confirmed =
            from peer in Active
            where peer != observer && Answers(observer, peer)
            from silo in _views[peer.Place].FindUnreachable(now)
            select silo;
        var useless = view.FindUseless(now);
        var needsConfirmation = useless is not [] && view.NeedsConfirmation(now);
        foreach (var silo in needsConfirmation ? [.. useless.Intersect(confirmed)] : useless)
        {
            cluster.Accuse(observer, silo, EvictionCause.Unreachable, view.FindUnreachable(now));
        }
    }

    private bool IsStuck(WeatherSilo one, WeatherSilo other) =>
        cluster.Weather is { Trouble: Trouble.Stuck, Victim: var victim }
        && (one.Place == victim || other.Place == victim);

    private bool Answers(WeatherSilo one, WeatherSilo other) =>
        !IsStuck(one, other) && !one.IsBlocked && !other.IsBlocked
        && _ways[one.Place, other.Place].LostAt is null && _ways[other.Place, one.Place].LostAt is null;

    private bool Misses(WeatherSilo sender, WeatherSilo watcher, double noticeSeconds) =>
        watcher.Watched.ContainsKey(sender) && _ways[sender.Place, watcher.Place].IsBroken(cluster.Now, noticeSeconds);

    /// <summary>The way from one silo to another.</summary>
    /// <param name="hasOpened">True if this silo has opened Orleans' connection between the two.</param>
    private sealed class Way(bool hasOpened)
    {
        private const int RepetitionGapMax = 120 * Second;

        private int _cutFrom;
        private int _cutUntil = int.MinValue / 2;
        private int _repeatAt;

        /// <summary>Since when Orleans' connection is silent. It sends again at intervals that double.</summary>
        public int? LostAt { get; private set; }

        /// <summary>A heartbeat connection is opened again within three seconds.</summary>
        public bool IsBroken(int now, double noticeSeconds) =>
            now - _cutUntil <= 3 * Second && _cutUntil - _cutFrom > noticeSeconds * Second;

        public void Step(int now, bool isOpen)
        {
            if (!isOpen)
            {
                (_cutFrom, _cutUntil) = (now - _cutUntil > 3 * Second ? now : _cutFrom, now);
            }

            if (hasOpened && now >= _repeatAt)
            {
                LostAt = isOpen ? null : LostAt ?? now;
                _repeatAt = now + Math.Min(now - LostAt ?? 0, RepetitionGapMax);
            }
        }
    }
}
