using CasPaxos.Orleans.Failover;

namespace CasPaxos.Simulation.Evictions;

/// <summary>What is really the matter with a silo.</summary>
internal enum Condition
{
    Healthy,

    /// <summary>Only its node answers.</summary>
    Starved,

    /// <summary>It refuses the connections of one observer.</summary>
    HalfCut,

    /// <summary>It refuses all connections, but writes heartbeats.</summary>
    Firewalled,
    Paused,
    Crashed,
    Lost,
}

/// <summary>One process, and its row in the membership. Times are in seconds.</summary>
internal sealed class ModelSilo(string name, int machine, int joinedAt)
{
    public string Name => name;

    /// <summary>Also the slot of its node, if there is such a slot.</summary>
    public int Machine => machine;

    public Condition Condition { get; set; }

    /// <summary>False if the observer has never heard which node is its own, or if it has none.</summary>
    public bool IsKnown { get; init; }

    public bool IsLeaving { get; set; }

    public int? EvictedAt { get; set; }

    /// <summary>Null until the guard has refused its eviction.</summary>
    public WatchTime? Observed { get; set; }

    /// <summary>For the judge: the checks with a quorum since its last sign of life.</summary>
    public int SilentChecks { get; set; }

    public bool IsGone => IsLeaving || EvictedAt is not null;

    public bool IsDead => Condition is Condition.Crashed or Condition.Lost;

    public bool AnswersCalls => Condition is Condition.Healthy or Condition.HalfCut;

    public bool Serves => AnswersCalls || Condition == Condition.Starved;

    public bool Refuses => Condition is Condition.Crashed or Condition.Firewalled;

    /// <summary>Within a second, silos join before others are evicted.</summary>
    public SiloRow Row => new(name, TimeOf(joinedAt - 0.5), IsGone, EvictedAt is { } at ? TimeOf(at) : null);

    public static DateTime TimeOf(double second) => DateTime.UnixEpoch.AddSeconds(second);
}
