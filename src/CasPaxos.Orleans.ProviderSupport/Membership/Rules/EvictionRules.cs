namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Decides whether a silo may be evicted (rules F5 to F7, and F12). An evicted silo that is alive ends its process,
/// and its acceptor with it.
/// </summary>
internal static class EvictionRules
{
    public static readonly TimeSpan PauseLimitDefault = TimeSpan.FromSeconds(15);

    public static readonly TimeSpan PatienceDefault = TimeSpan.FromSeconds(60);

    /// <summary>A silo answers a heartbeat request within this time.</summary>
    public static readonly TimeSpan StoredHeartbeatPeriod = TimeSpan.FromSeconds(3);

    /// <summary>For how long a crashed silo must be silent if a quorum needs it.</summary>
    public static readonly TimeSpan CrashGracePeriod = 3 * StoredHeartbeatPeriod;

    /// <summary>A silo that is back just within the pause limit needs this time to be asked, and to answer.</summary>
    public static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(1.5);

    public static readonly TimeSpan MassWindow = TimeSpan.FromMinutes(5);

    /// <summary>Orleans keeps only 25 dead rows, so a third of a large cluster would never show.</summary>
    public const int MassCount = 20;

    /// <summary>Added to the pause limit. Longer would leave the grains of a lost zone unavailable.</summary>
    private static readonly TimeSpan MassDelay = TimeSpan.FromSeconds(5);

    /// <summary>Returns why the suspect stays; null if it may be evicted.</summary>
    public static EvictionObstacle? FindObstacle(EvictionCase facts)
    {
        if (facts.Cause is EvictionCause.Successor or EvictionCause.Restart)
        {
            return null;
        }

        if (facts.Cause == EvictionCause.Unreachable)
        {
            return FindObstacleToUnreachable(facts);
        }

        var answers = facts.Answers || facts.Survey.HasAnswerOf(facts.Suspect);
        var silence = answers ? TimeSpan.Zero : facts.Observed.Silence;
        var hasCrashed = facts.PortRefuses && facts.HasClosed;
        var mayBeat = silence < 1.25 * facts.StoredHeartbeatPeriod;
        if (facts.Cause != EvictionCause.Request)
        {
            if (answers)
            {
                return EvictionObstacle.Answers;
            }

            if (facts.PauseLimit is { } limit && !hasCrashed
                && (silence < limit + GracePeriod || (mayBeat && !facts.PortRefuses && !facts.IsLeftOver)))
            {
                return EvictionObstacle.PauseLimit;
            }
        }

        if ((mayBeat || silence < (hasCrashed ? CrashGracePeriod : facts.Patience)) && IsNeededForQuorum(facts))
        {
            return EvictionObstacle.Quorum;
        }

        if (mayBeat && facts.Cause == EvictionCause.UnconfirmedCrash)
        {
            return EvictionObstacle.Unconfirmed;
        }

        var mayReturn = !hasCrashed && silence < facts.Patience
            && silence < (facts.PauseLimit ?? PauseLimitDefault) + MassDelay;
        return (mayBeat || mayReturn) && !facts.IsLeftOver && IsMassEviction(facts)
            ? EvictionObstacle.MassEviction
            : null;
    }

    /// <summary>
    /// Signs of life do not count. The silos that were just evicted and not replaced count as unreachable, or an
    /// overload would leave ever fewer.
    /// </summary>
    private static EvictionObstacle? FindObstacleToUnreachable(EvictionCase facts)
    {
        if (IsNeededForQuorum(facts))
        {
            return EvictionObstacle.Quorum;
        }

        var (missing, all) = CountLosses(facts);
        var unreachable = facts.Rows.Count(row => !row.IsGone && facts.Unreachable.Contains(row.Name));
        return 2 * (missing + unreachable) > all ? EvictionObstacle.MassEviction : null;
    }

    private static bool IsNeededForQuorum(EvictionCase facts)
    {
        var slots = facts.Survey.Slots;
        var own = slots.Where(slot => slot.Silo == facts.Suspect).ToList();
        if (own.Count == 0)
        {
            // It may be any node that has not just named another silo.
            own.AddRange(slots.Where(static slot => slot.IsNode && (!slot.Answers || slot.Silo is null)));
        }

        // The node of an evicted silo serves until that learns of its eviction.
        var gone = facts.Rows.Where(static row => row.IsGone).Select(static row => row.Name).ToHashSet();
        var serving = slots.Where(slot => slot.Serves && (slot.Silo is null || !gone.Contains(slot.Silo)))
            .Aggregate(default(SlotSet), static (set, slot) => set.With(slot.Slot));
        return own.Exists(slot => facts.Survey.Views.Any(view =>
            view.All.Contains(slot.Slot) && !view.IsReadQuorum(serving.Except(default(SlotSet).With(slot.Slot)))));
    }

    private static bool IsMassEviction(EvictionCase facts)
    {
        var (missing, all) = CountLosses(facts);
        return missing >= MassCount || 3 * missing >= all;
    }

    /// <summary>
    /// A silo that joins replaces one that has left in order since an eviction, or else an evicted one. Those that
    /// leave are not missing, and a cluster that they make smaller has not lost a greater share.
    /// </summary>
    private static (int Missing, int All) CountLosses(EvictionCase facts)
    {
        var steps =
            from row in facts.Rows
            from step in new (DateTime? Time, Func<Losses, Losses> Apply)[]
            {
                (row.JoinedAt, static losses => losses.AfterJoin()),
                (row.EvictedAt, static losses => losses with { Missing = losses.Missing + 1 }),
                (row.LeftAt, static losses => losses.Missing == 0 ? losses : losses with { Left = losses.Left + 1 }),
            }
            where (facts.Now - step.Time)?.Duration() <= MassWindow
            orderby step.Time
            select step.Apply;
        var (missing, left) = steps.Aggregate(default(Losses), static (losses, apply) => apply(losses));
        return (missing, missing + left + facts.Rows.Count(static row => row is { EvictedAt: null, LeftAt: null }));
    }

    private readonly record struct Losses(int Missing, int Left)
    {
        public Losses AfterJoin() => Left > 0 ? new(Missing, Left - 1) : new(Math.Max(0, Missing - 1), 0);
    }
}
