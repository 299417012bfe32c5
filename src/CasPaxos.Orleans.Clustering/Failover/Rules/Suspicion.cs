namespace CasPaxos.Orleans.Failover;

/// <summary>What an observer knows of a silo that may be dead (rule F7). It asks once in each round.</summary>
internal sealed record Suspicion
{
    public static readonly Suspicion New = new();

    public static readonly TimeSpan Round = TimeSpan.FromSeconds(1);

    /// <summary>A heartbeat comes once in a round. After this time without one, its sender is a suspect.</summary>
    public static readonly TimeSpan HeartbeatAgeMax = 1.5 * Round;

    /// <summary>A heartbeat request makes all silos write, so a hiccup does not cause one.</summary>
    private static readonly TimeSpan RequestAfter = TimeSpan.FromSeconds(2);

    /// <summary>True if it has shown life in this round.</summary>
    public bool Lives { get; private init; }

    /// <summary>True if it has shown life in any round.</summary>
    public bool HasLived { get; private init; }

    /// <summary>The latest finding on a new connection.</summary>
    public Finding Probe { get; init; }

    /// <summary>The latest finding through Orleans.</summary>
    public Finding Call { get; init; }

    /// <inheritdoc cref="EvictionCase.PortRefuses"/>
    public bool Refuses => Probe == Finding.Refuses && Call == Finding.Refuses;

    public bool NeedsRequest => AskedAt is not null || BeatAt is not null || Observed.Silence >= RequestAfter;

    private WatchTime Observed { get; init; }

    /// <summary>When the questions of this round were sent.</summary>
    private TimeSpan? RoundAt { get; init; }

    /// <summary>The latest silence, which does not count yet because a slow check has delayed the questions.</summary>
    private TimeSpan Unasked { get; init; }

    /// <summary>Its stored heartbeat at the last check; null if it has answered since.</summary>
    private DateTime? StoredHeartbeat { get; init; }

    /// <summary>When a check has last found a new stored heartbeat.</summary>
    private TimeSpan? BeatAt { get; init; }

    /// <summary>When its eviction was last refused.</summary>
    private TimeSpan? AskedAt { get; init; }

    /// <summary>Orleans repeats its votes, but drops a <c>TryKill</c> that was refused.</summary>
    private bool IsRequested { get; init; }

    private bool IsUnconfirmed { get; init; }

    /// <summary>
    /// Each silo sends heartbeats to ten others. If many are silent, some may have no living observer.
    /// </summary>
    public static bool NeedsSweep(int silent) => silent >= 5;

    public WatchTime ObservedAt(TimeSpan now) =>
        Observed.IsCurrent(now) ? Observed with { Silence = Observed.Silence - Unasked } : default;

    public Suspicion AtNextRound(TimeSpan now) => this with { Lives = false, RoundAt = now };

    /// <summary>It has answered this silo or another one, on any connection.</summary>
    public Suspicion AfterAnswer() => this with
    {
        Lives = true,
        HasLived = true,
        Observed = default,
        StoredHeartbeat = null,
        BeatAt = null,
        IsUnconfirmed = false,
    };

    /// <summary>Adds a check that has had a quorum. A stored heartbeat counts until the next one is due.</summary>
    public Suspicion AfterCheck(TimeSpan now, DateTime heartbeat)
    {
        var beatAt = StoredHeartbeat is { } before && before != heartbeat ? now : BeatAt;
        var lives = now - beatAt <= EvictionRules.StoredHeartbeatPeriod;
        var observed = Observed.After(now, lives);

        // A suspect that has come back during a slow check must be asked again before its time is over.
        var delay = now - RoundAt - EvictionRules.GracePeriod ?? TimeSpan.Zero;
        return this with
        {
            Lives = Lives || lives,
            HasLived = HasLived || lives,
            Observed = observed,
            Unasked = new(Math.Clamp(delay.Ticks, 0, observed.Silence.Ticks)),
            StoredHeartbeat = heartbeat,
            BeatAt = beatAt,
        };
    }

    /// <summary>
    /// Adds a check without a quorum. Nobody could write a stored heartbeat then, so silence counts anew.
    /// </summary>
    public Suspicion AfterFailure() => this with { Observed = default };

    public Suspicion AfterRefusal(TimeSpan now, EvictionCause cause) => this with
    {
        AskedAt = now,
        IsRequested = IsRequested || cause == EvictionCause.Request,
        IsUnconfirmed = IsUnconfirmed || cause == EvictionCause.UnconfirmedCrash,
    };

    /// <summary>Returns the cause for which the observer itself asks the guard now; null for none.</summary>
    public EvictionCause? FindCause(TimeSpan now, TimeSpan? pauseLimit) => IsRequested ? EvictionCause.Request
        : ObservedAt(now).Silence >= pauseLimit + EvictionRules.GracePeriod ? EvictionCause.Silence
        : IsUnconfirmed && Refuses ? EvictionCause.UnconfirmedCrash
        : null;

    /// <summary>A silent silo is never forgotten, since its time would begin again.</summary>
    /// <param name="now">The time.</param>
    /// <param name="voteGapMax">The longest time between two of Orleans' votes.</param>
    public bool IsOver(TimeSpan now, TimeSpan voteGapMax) =>
        Lives && !IsRequested && (AskedAt is null || now - AskedAt > voteGapMax);
}
