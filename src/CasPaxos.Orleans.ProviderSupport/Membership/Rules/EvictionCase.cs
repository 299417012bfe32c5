namespace CasPaxos.Orleans.Failover;

/// <summary>Why a silo is to be evicted.</summary>
internal enum EvictionCause
{
    /// <summary>Orleans' probes have failed.</summary>
    Votes,

    /// <summary>The application or its hosting has called <c>TryKill</c>.</summary>
    Request,

    /// <summary>Enough observers have seen its ports refuse connections.</summary>
    Crash,

    /// <summary>Its ports refuse connections, and too few silos are left to confirm this.</summary>
    UnconfirmedCrash,

    /// <summary>Another process has its address or its store.</summary>
    Successor,

    /// <summary>All silos were killed, and one that starts has found no sign of life.</summary>
    Restart,

    /// <summary>It has been watched for the pause limit, and has shown no life.</summary>
    Silence,

    /// <summary>It may show life, but has answered no call for too long.</summary>
    Unreachable,
}

/// <summary>Why a silo stays.</summary>
internal enum EvictionObstacle
{
    Answers,
    Quorum,
    MassEviction,
    Unconfirmed,
    PauseLimit,
}

/// <summary>A row of the membership table.</summary>
/// <param name="Name">The address and generation of the silo.</param>
/// <param name="JoinedAt">When it has joined; the present while it is joining.</param>
/// <param name="IsGone">True if it is leaving or dead.</param>
/// <param name="EvictedAt">When another silo has declared it dead; null if none has.</param>
/// <param name="LeftAt">When it has declared itself dead; null if it has not.</param>
internal sealed record SiloRow(
    string Name, DateTime JoinedAt, bool IsGone, DateTime? EvictedAt = null, DateTime? LeftAt = null);

/// <summary>What a slot has just answered.</summary>
/// <param name="Slot">Its number.</param>
/// <param name="IsNode">False for a database, which does not end with a silo.</param>
/// <param name="Silo">The silo of the node, as last known; null if it is not known.</param>
/// <param name="Answers">True if the node has answered under this name.</param>
/// <param name="Serves">True if its acceptor takes part in quorums.</param>
internal sealed record SlotReport(int Slot, bool IsNode, string? Silo, bool Answers, bool Serves);

/// <summary>The slots, and the configurations of which each needs a quorum. Empty without nodes.</summary>
internal sealed record SlotSurvey(IReadOnlyList<Configuration> Views, IReadOnlyList<SlotReport> Slots)
{
    public static readonly SlotSurvey Empty = new([], []);

    public bool HasAnswerOf(string silo) => Slots.Any(slot => slot.Answers && slot.Silo == silo);
}

/// <summary>All that the guard knows when it decides.</summary>
/// <param name="Suspect">The silo that is to be evicted.</param>
/// <param name="Cause">Who asks for this.</param>
/// <param name="Rows">The version of the table that the eviction would replace.</param>
/// <param name="Survey">What the nodes have answered in the last moments.</param>
/// <param name="Now">The clock of the deciding silo.</param>
internal sealed record EvictionCase(
    string Suspect, EvictionCause Cause, IReadOnlyList<SiloRow> Rows, SlotSurvey Survey, DateTime Now)
{
    /// <summary>True if the suspect has just answered, through Orleans or on a connection of its own.</summary>
    public bool Answers { get; init; }

    /// <summary>True if no connection to it is open, and its port refuses new ones. A firewall can do this.</summary>
    public bool PortRefuses { get; init; }

    /// <summary>
    /// True if its heartbeat connection has ended as it does with a process, and the settings trust this.
    /// </summary>
    public bool HasClosed { get; init; }

    /// <summary>Null if the application has set Orleans' probes, so that their votes say when it is time.</summary>
    public TimeSpan? PauseLimit { get; init; } = EvictionRules.PauseLimitDefault;

    /// <summary>
    /// True if it keeps the deciding silo from joining, and has missed several of its stored heartbeats.
    /// </summary>
    public bool IsLeftOver { get; init; }

    /// <summary>How often a living silo writes a stored heartbeat while heartbeats are requested.</summary>
    public TimeSpan StoredHeartbeatPeriod { get; init; }

    public WatchTime Observed { get; init; }

    /// <summary>The silos that answer no calls of the deciding one. Only for the cause of that name.</summary>
    public IReadOnlyList<string> Unreachable { get; init; } = [];

    /// <summary>For how long a silo that a quorum needs must be silent, unless it has crashed.</summary>
    public TimeSpan Patience { get; init; } = EvictionRules.PatienceDefault;
}

/// <summary>For how long a suspect has shown no life to an observer that could have seen it (rule F7).</summary>
internal readonly record struct WatchTime(TimeSpan Silence, TimeSpan? CheckedAt)
{
    /// <summary>A longer gap means that the observer has stalled, or has waited for a quorum.</summary>
    public static readonly TimeSpan GapMax = TimeSpan.FromSeconds(5);

    /// <summary>Adds a check that has had a quorum.</summary>
    public WatchTime After(TimeSpan now, bool showsLife) =>
        new(showsLife || !IsCurrent(now) ? TimeSpan.Zero : Silence + (now - CheckedAt!.Value), now);

    /// <summary>After a gap, the suspect may have shared the outage, and needs as long to recover.</summary>
    public bool IsCurrent(TimeSpan now) => now - CheckedAt <= GapMax;
}
