using CasPaxos.Orleans.Failover;

namespace CasPaxos.Simulation.Evictions;

/// <summary>
/// Silos that send heartbeats, watch each other with a real <see cref="Suspicion"/>, and ask the guard.
/// </summary>
internal sealed class WeatherCluster
{
    private const int Second = WeatherSilo.TicksPerSecond;
    private const int Nodes = 3;

    private readonly SimulationRandom _random;
    private readonly TimeSpan _limit;
    private readonly Configuration _team;
    private readonly List<WeatherSilo> _rows = [];
    private readonly int[] _trips;

    /// <param name="random">The seed's numbers.</param>
    /// <param name="silos">How many there are.</param>
    /// <param name="limit">The pause limit in seconds.</param>
    /// <param name="trips">The round trip from each region to a quorum in milliseconds; null for one region.</param>
    public WeatherCluster(SimulationRandom random, int silos, int limit, int[]? trips = null)
    {
        (_trips, RequestRegister) = (trips ?? [0], new RequestRegister(random));
        (_random, _limit, Silos) = (random, TimeSpan.FromSeconds(limit), new WeatherSilo[silos]);
        _team = Configuration.Majority(random.NextGuid(), 1, [random.NextGuid(), random.NextGuid(), random.NextGuid()]);
        Calls = new WeatherCalls(this, random, _limit);
        Replace();
    }

    public WeatherSilo[] Silos { get; }

    public WeatherCalls Calls { get; }

    public RequestRegister RequestRegister { get; }

    public Weather Weather
    {
        get;
        set => (field, WeatherSince) = (value, Now);
    }

    public int WeatherSince { get; private set; }

    public int Now { get; private set; }

    public int Refused { get; private set; }

    /// <summary>Gets the deciding silo, and the evicted one.</summary>
    public required Action<WeatherSilo, WeatherSilo, EvictionCause> OnEvicted { get; init; }

    public TimeSpan Clock => TimeSpan.FromSeconds((double)Now / Second);

    /// <summary>Starts a new silo in the place of each that is evicted.</summary>
    public void Replace()
    {
        foreach (var place in Enumerable.Range(0, Silos.Length).Where(place => Silos[place] is not { EvictedAt: null }))
        {
            var trip = TimeSpan.FromMilliseconds(_trips[place % _trips.Length]);
            Silos[place]?.Check?.Fail();
            _rows.Add(Silos[place] = new WeatherSilo(place, Now + 1, _random.Between(0, (3 * Second) - 1), trip));
            Calls.OnJoined(place);
        }

        foreach (var silo in Silos)
        {
            foreach (var step in Enumerable.Range(1, Math.Min(10, Silos.Length - 1)))
            {
                Silos[(silo.Place + step) % Silos.Length].Watched.TryAdd(silo, new OldConnection(Now));
            }
        }
    }

    public void Step()
    {
        Now++;
        Calls.Step();
        foreach (var silo in Silos)
        {
            foreach (var (sender, connection) in silo.Watched)
            {
                connection.Step(Now, Weather.Carries(sender, silo), SendsHeartbeats(sender));
            }

            AnswerRequest(silo);
        }

        foreach (var silo in Silos)
        {
            if (IsDue(silo) && !silo.IsBlocked)
            {
                silo.SentAt = Now;
            }

            if (silo.EvictedAt is null && Weather.Watches(silo))
            {
                Watch(silo);
            }
            else
            {
                silo.Check?.Fail();
                silo.Check = null;
            }
        }
    }

    /// <summary>Asks the guard of an observer.</summary>
    public void Accuse(
        WeatherSilo observer, WeatherSilo suspect, EvictionCause cause, List<WeatherSilo>? unreachable = null)
    {
        if (suspect.EvictedAt is not null || !HasQuorum(observer))
        {
            return;
        }

        var suspicion = observer.Suspects.GetValueOrDefault(suspect, Suspicion.New);
        var slots =
            from node in Silos[..Nodes]
            let answers = Weather.Connects(observer, node, toNode: true)
            select new SlotReport(node.Place, IsNode: true, node.Name, answers, answers);
        var rows = _rows.ConvertAll(static one => one.Row);
        var facts = new EvictionCase(suspect.Name, cause, rows, new([_team], [.. slots]), WeatherSilo.TimeOf(Now))
        {
            Answers = Hears(observer, suspect) || (cause == EvictionCause.Votes && Weather.Connects(observer, suspect)),
            PortRefuses = suspicion.Refuses,
            HasClosed = HasClosed(observer, suspect),
            PauseLimit = _limit,
            StoredHeartbeatPeriod = EvictionRules.StoredHeartbeatPeriod,
            Observed = suspicion.ObservedAt(Clock),
            Unreachable = unreachable?.ConvertAll(static one => one.Name) ?? [],
        };
        if (EvictionRules.FindObstacle(facts) is null)
        {
            suspect.EvictedAt = Now;
            OnEvicted(observer, suspect, cause);
        }
        else
        {
            observer.Suspects[suspect] = suspicion.AfterRefusal(Clock, cause);
            Refused++;
        }
    }

    public bool HasQuorum(WeatherSilo silo) =>
        Silos.Take(Nodes).Count(node => Weather.Connects(silo, node, toNode: true)) > Nodes / 2;

    private bool HasClosed(WeatherSilo observer, WeatherSilo suspect) =>
        suspect.HasCrashed && observer.Watched.ContainsKey(suspect) && _limit <= EvictionRules.PauseLimitDefault;

    private bool IsDue(WeatherSilo silo) => (Now + silo.Phase) % Second == 0;

    /// <summary>The spare thread has a phase of its own.</summary>
    private bool SendsHeartbeats(WeatherSilo sender) => !sender.IsBlocked
        ? IsDue(sender)
        : (Now + sender.Place) % Second == 0
            && HeartbeatRules.NeedsSpare(TimeSpan.FromSeconds((double)(Now - sender.SentAt) / Second));

    private bool Hears(WeatherSilo observer, WeatherSilo silo) =>
        observer.Watched.TryGetValue(silo, out var connection) && !silo.HasCrashed
        && Now - connection.HeardAt <= Suspicion.HeartbeatAgeMax.TotalSeconds * Second;

    private bool IsOverdue(WeatherSilo observer, WeatherSilo silo) =>
        observer.Watched.ContainsKey(silo) && !Hears(observer, silo);

    /// <summary>An answer takes a read and a write.</summary>
    private void AnswerRequest(WeatherSilo silo)
    {
        if ((Now + silo.Phase) % (3 * Second) == 0 && silo.AnsweredRequests != RequestRegister.Version
            && HasQuorum(silo))
        {
            silo.Beat = (RequestRegister.Version, Clock + (3 * silo.Trip));
        }

        if (silo.Beat is var (requests, at) && at <= Clock)
        {
            silo.Beat = null;
            if (HasQuorum(silo))
            {
                (silo.StoredHeartbeat, silo.AnsweredRequests) = (WeatherSilo.TimeOf(Now), requests);
            }
        }
    }

    private void Watch(WeatherSilo observer)
    {
        observer.IsRoundDue |= IsDue(observer);
        var begins = observer is { IsRoundDue: true, Check: null };
        if (begins)
        {
            observer.IsRoundDue = false;
            BeginRound(observer);
        }

        if (observer.Check?.Step() ?? begins)
        {
            observer.Check = null;
            EndRound(observer);
        }

        if (IsDue(observer))
        {
            Calls.RunRound(observer);
        }
    }

    private void BeginRound(WeatherSilo observer)
    {
        observer.Sharing.BeginRound();
        var overdue = Array.FindAll(Silos, silo => IsOverdue(observer, silo));
        Array.ForEach(overdue, silo => observer.Suspects.TryAdd(silo, Suspicion.New));
        foreach (var (suspect, suspicion) in observer.Suspects.ToList())
        {
            if (suspect.EvictedAt is not null
                || (suspicion.IsOver(Clock, TimeSpan.FromSeconds(20)) && !overdue.Contains(suspect)))
            {
                observer.Suspects.Remove(suspect);
            }
            else
            {
                observer.Suspects[suspect] = Ask(observer, suspect, suspicion.AtNextRound(Clock));
            }
        }

        if (observer.Suspects.Count == 0)
        {
            observer.Sharing.OnCalm();
            return;
        }

        WeatherSilo[] silent = [.. from one in observer.Suspects where !one.Value.Lives select one.Key];
        observer.Check = silent is [] ? null : new WeatherCheck(this, observer, silent);
        if (Suspicion.NeedsSweep(silent.Length))
        {
            Silos.Where(silo => silo != observer && silo.EvictedAt is null).ToList()
                .ForEach(silo => observer.Suspects.TryAdd(silo, Suspicion.New));
        }
    }

    private void EndRound(WeatherSilo observer)
    {
        foreach (var (suspect, suspicion) in observer.Suspects.ToList())
        {
            // Orleans knows only its old connection. With a refusal, it soon misses three probes.
            var votes = IsOverdue(observer, suspect) && _random.Chance(0.2)
                && Now - observer.Watched[suspect].HeardAt > (suspicion.Refuses ? 5 : _limit.TotalSeconds) * Second;
            var cause = HasClosed(observer, suspect) ? EvictionCause.Crash
                : suspicion.FindCause(Clock, _limit) ?? (votes ? EvictionCause.Votes : null);
            if (cause is not null)
            {
                Accuse(observer, suspect, cause.Value);
            }
        }

        // Orleans' probes get no answer from a blocked silo, whatever heartbeats it sends.
        foreach (var silo in observer.Watched.Keys)
        {
            if (Now - silo.BlockedAt > _limit.TotalSeconds * Second && _random.Chance(0.2))
            {
                Accuse(observer, silo, EvictionCause.Votes);
            }
        }
    }

    private Suspicion Ask(WeatherSilo observer, WeatherSilo suspect, Suspicion suspicion)
    {
        var finding = Weather.Refuses(observer, suspect) ? Finding.Refuses : Finding.Unsure;
        var answers = Weather.Connects(observer, suspect)
            || (suspect.Place < Nodes && Weather.Connects(observer, suspect, toNode: true))
            || Hears(observer, suspect)
            || (Weather.Connects(observer, Silos[0]) && Weather.Connects(Silos[0], suspect));
        return (answers ? suspicion.AfterAnswer() : suspicion) with { Probe = finding, Call = finding };
    }
}
