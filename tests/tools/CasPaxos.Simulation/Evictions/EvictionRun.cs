using CasPaxos.Orleans.Failover;

namespace CasPaxos.Simulation.Evictions;

/// <summary>
/// Runs the guard and the observers' rule on silos that crash, pause, starve, leave and are cut off, in teams with
/// weights and changes of their members. Each decision is atomic here, as the swap of the table makes it. The
/// application has set Orleans' probes, so their votes say when it is time. <see cref="WeatherRun"/> has a pause limit.
/// </summary>
internal sealed class EvictionRun
{
    private const int CalmAt = 500;
    private const int End = CalmAt + 150;

    private readonly SimulationRandom _random;
    private readonly List<Configuration> _teams = [];
    private readonly List<ModelSilo> _silos = [];
    private readonly ModelSilo[] _machines;
    private readonly EvictionJudge _judge;
    private int _slots;
    private int _now;
    private int _stalledUntil;
    private int _evicted;
    private int _refused;

    private EvictionRun(long seed)
    {
        _random = new SimulationRandom(seed);
        for (var teams = _random.Between(1, 3); teams > 0; teams--)
        {
            _teams.Add(NewTeam());
        }

        _judge = new EvictionJudge(_teams, _silos);
        _machines = [.. Enumerable.Range(0, _slots + _random.Between(0, 4)).Select(Start)];
    }

    private bool HasQuorum => EvictionJudge.HasQuorum(_teams[0], _machines.Where(static silo => silo.Serves));

    private TimeSpan Clock => TimeSpan.FromSeconds(_now);

    public static (string? Violation, int Evicted, int Refused) Run(long seed)
    {
        var run = new EvictionRun(seed);
        while (++run._now < End && run._judge.Violation is null)
        {
            run.Step();
        }

        run._judge.OnEnd();
        var (violation, evicted, refused) = WeatherRun.Run(seed);
        violation = run._judge.Violation ?? violation ?? LastingRun.Run(seed) ?? RegionRun.Run(seed);
        return (violation, run._evicted + evicted, run._refused + refused);
    }

    private Configuration NewTeam()
    {
        var (size, halves) = (_random.Pick<int>([3, 3, 5]), _random.Chance(0.3) ? 2 : 1);
        var (first, weightMax) = (_slots, _random.Pick<int>([1, 1, 3]));
        _slots += size + halves - 1;
        return new Configuration(
            Guid.Empty,
            1,
            [.. Enumerable.Range(0, _slots).Select(_ => new Member(_random.NextGuid()))],
            [
                .. Enumerable.Range(first, halves).Select(lowest => Half.Of(
                    SlotSet.Of(Enumerable.Range(lowest, size)),
                    [.. Enumerable.Range(0, size).Select(_ => _random.Between(1, weightMax))])),
            ],
            floors: default);
    }

    private ModelSilo Start(int machine)
    {
        var isKnown = machine < _slots && _random.Chance(0.8);
        _silos.Add(new ModelSilo($"Silo {machine}@{_now}", machine, _now) { IsKnown = isKnown });
        _judge.OnJoined();
        return _silos[^1];
    }

    private void Step()
    {
        Array.ForEach(_machines, Disturb);
        if (_now < CalmAt && _now > _stalledUntil && _random.Chance(0.005))
        {
            _stalledUntil = _now + _random.Between(6, 70);
        }

        var hasQuorum = HasQuorum;
        foreach (var silo in _silos.Where(silo => !silo.IsGone && _now >= _stalledUntil))
        {
            Check(silo, hasQuorum);
            if (hasQuorum && _random.Chance(silo.Condition == Condition.Healthy ? 0.005 : 0.3)
                && Accuse(silo) is { } cause)
            {
                Decide(silo, cause);
            }
        }
    }

    private void Disturb(ModelSilo silo)
    {
        var isCalm = _now >= CalmAt;
        if (silo.IsDead)
        {
            if (isCalm ? !HasQuorum : _random.Chance(0.01))
            {
                _machines[silo.Machine] = Start(silo.Machine);
            }
        }
        else if (silo.IsGone && (isCalm || _random.Chance(0.1)))
        {
            silo.Condition = Condition.Crashed;
        }
        else if (isCalm || _random.Chance(0.02))
        {
            silo.Condition = Condition.Healthy;
        }
        else if (_random.Chance(0.008))
        {
            silo.Condition = _random.Pick<Condition>(Enum.GetValues<Condition>());
            silo.IsLeaving |= silo.Condition == Condition.Healthy;
        }
    }

    private void Check(ModelSilo silo, bool hasQuorum)
    {
        if (silo.Observed is not { } observed || !hasQuorum)
        {
            silo.Observed = silo.Observed is null ? null : default(WatchTime);
            return;
        }

        var beats = _now % 3 == 0 && (silo.AnswersCalls || silo.Condition == Condition.Firewalled);
        var lives = beats || (silo.Serves && silo.Machine < _slots);
        silo.Observed = observed.After(Clock, lives);
        silo.SilentChecks = lives ? 0 : silo.SilentChecks + 1;
    }

    private EvictionCause? Accuse(ModelSilo silo)
    {
        if (_machines[silo.Machine] != silo)
        {
            return EvictionCause.Successor;
        }

        if (_random.Chance(0.5))
        {
            return _random.Chance(0.1) ? EvictionCause.Request : EvictionCause.Votes;
        }

        // Late probe results are from a time when a firewall has refused everything.
        var isLate = _random.Chance(0.1);
        var observers = _random.Between(1, 4);
        var refusing = isLate || silo.Refuses ? observers : silo.Condition == Condition.HalfCut ? 1 : 0;
        List<ProbeResult> heard =
        [
            .. Enumerable.Range(0, observers).Select(number => new ProbeResult(
                $"{number}",
                number < refusing ? Finding.Refuses : Finding.Unsure,
                Clock - TimeSpan.FromSeconds(isLate ? 2 : 0))),
        ];
        if (silo.Condition == Condition.HalfCut && _random.Chance(0.3))
        {
            heard.AddRange([new("also cut off", Finding.Refuses, Clock), new("connected", Finding.Answers, Clock)]);
        }

        return CrashRules.Judge(heard, votes: _random.Between(1, 3), Clock) is { } cause
            && (cause == EvictionCause.Crash || silo.Refuses) ? cause : null;
    }

    private void Decide(ModelSilo silo, EvictionCause cause)
    {
        var slots = _machines.Take(_slots).Select(static node => new SlotReport(
            node.Machine, IsNode: true, node.Serves || node.IsKnown ? node.Name : null, node.Serves, node.Serves));
        var rows = _silos.ConvertAll(static one => one.Row);
        var facts = new EvictionCase(silo.Name, cause, rows, new(_teams, [.. slots]), ModelSilo.TimeOf(_now))
        {
            Answers = cause == EvictionCause.Votes && silo.AnswersCalls,
            HasClosed = true,
            PauseLimit = null,
            StoredHeartbeatPeriod = EvictionRules.StoredHeartbeatPeriod,
            PortRefuses = silo.Refuses,
            Observed = silo.Observed ?? default,
        };
        if (EvictionRules.FindObstacle(facts) is null)
        {
            _judge.OnEvicted(silo, cause, _now);
            silo.EvictedAt = _now;
            _evicted++;
        }
        else
        {
            _judge.OnRefused(silo, cause, _now);
            silo.Observed ??= default(WatchTime);
            _refused++;
        }
    }
}
