using CasPaxos.Orleans.Health;

namespace CasPaxos.Orleans.Failover;

/// <summary>The silos that may be dead, and the reasons for which the guard keeps them.</summary>
internal sealed class SuspectWatch(EvictionReports reports, HealthSources? health = null) : IHealthSource
{
    private readonly Lock _gate = new();
    private readonly Dictionary<SiloAddress, Suspicion> _suspicions = [];
    private readonly Dictionary<SiloAddress, OrderedDictionary<EvictionObstacle, string>> _warnings = [];

    public string Name => RegisterHealth.EvictionsName;

    public SiloAddress[] All
    {
        get
        {
            lock (_gate)
            {
                return [.. _suspicions.Keys];
            }
        }
    }

    public Suspicion Of(SiloAddress silo)
    {
        lock (_gate)
        {
            return _suspicions.GetValueOrDefault(silo, Suspicion.New);
        }
    }

    public void Add(SiloAddress silo)
    {
        lock (_gate)
        {
            _suspicions.TryAdd(silo, Suspicion.New);
        }
    }

    /// <summary>Does nothing for a silo that is no suspect.</summary>
    public void Update(SiloAddress silo, Func<Suspicion, Suspicion> change)
    {
        lock (_gate)
        {
            if (_suspicions.TryGetValue(silo, out var suspicion))
            {
                _suspicions[silo] = change(suspicion);
            }
        }
    }

    public void ForgetIf(SiloAddress silo, Func<Suspicion, bool> isOver)
    {
        lock (_gate)
        {
            if (isOver(Of(silo)) && _suspicions.Remove(silo) && _warnings.Remove(silo) && _warnings.Count == 0)
            {
                health?.Remove(this);
            }
        }
    }

    /// <summary>Notes a refused eviction. Orleans asks again after each probe, so only a new reason is told.</summary>
    public void Keep(Eviction eviction, EvictionCase facts, EvictionObstacle obstacle)
    {
        lock (_gate)
        {
            var suspicion = Of(eviction.Silo).AfterRefusal(Prober.Now, facts.Cause);
            _suspicions[eviction.Silo] = obstacle == EvictionObstacle.Answers ? suspicion.AfterAnswer() : suspicion;

            // Orleans often votes a little before the limit ends. That is no news, unless the silo is alive.
            if (obstacle == EvictionObstacle.PauseLimit && !suspicion.HasLived)
            {
                return;
            }

            _warnings.TryAdd(eviction.Silo, []);
            if (!_warnings[eviction.Silo].ContainsKey(obstacle))
            {
                _warnings[eviction.Silo].Add(obstacle, reports.Refused(eviction, facts, obstacle));
                health?.Add(this);
            }
        }
    }

    public Task<RegisterHealth> AskAsync(CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            var warnings = string.Join(' ', _warnings.Values.Select(static told => told.GetAt(told.Count - 1).Value));
            return Task.FromResult(
                new RegisterHealth(HasQuorum: true, []) { Evictions = warnings is "" ? null : warnings });
        }
    }
}
