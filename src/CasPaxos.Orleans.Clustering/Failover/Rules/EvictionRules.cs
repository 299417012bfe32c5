namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Decides whether a silo may be evicted (rules F5 to F8). An evicted silo that is alive ends its process, and its
/// acceptor with it.
/// </summary>
internal static class EvictionRules
{
    public static readonly TimeSpan PatienceDefault = TimeSpan.FromSeconds(60);

    /// <summary>A silo with nodes answers a roll call within a third of this time.</summary>
    public static readonly TimeSpan RollCallTime = TimeSpan.FromSeconds(9);

    public static readonly TimeSpan MassWindow = TimeSpan.FromMinutes(5);

    /// <summary>Orleans keeps only 25 dead rows, so a third of a large cluster would never show.</summary>
    private const int MassCount = 20;

    /// <summary>Returns why the suspect stays; null if it may be evicted.</summary>
    public static EvictionObstacle? FindObstacle(EvictionCase facts)
    {
        if (facts.Cause is EvictionCause.Successor or EvictionCause.Restart)
        {
            return null;
        }

        var nodeAnswers = facts.Survey.HasAnswerOf(facts.Suspect);
        var isEarly = facts.Cause is EvictionCause.Witnesses or EvictionCause.RollCall;
        if (facts.AnswersCalls || (isEarly && nodeAnswers))
        {
            return EvictionObstacle.Answers;
        }

        var needed = facts.PortRefuses ? RollCallTime : facts.Patience;
        var mayLive = nodeAnswers || facts.Observed.Silence < needed
            || facts.Observed.Silence < 1.25 * facts.HeartbeatPeriod;
        if (mayLive && FindProtection(facts) is { } protection)
        {
            return protection;
        }

        var isHasty = facts.Cause == EvictionCause.Votes && !facts.PortRefuses && facts.Observed.Watched < needed;
        return facts.HasOlderSilos && isHasty ? EvictionObstacle.OlderSilos : null;
    }

    private static EvictionObstacle? FindProtection(EvictionCase facts) =>
        facts.Cause == EvictionCause.RollCall ? EvictionObstacle.RollCall
        : IsNeededForQuorum(facts) ? EvictionObstacle.Quorum
        : !facts.IsLeftOver && IsMassEviction(facts) ? EvictionObstacle.MassEviction
        : null;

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

        // A node of an earlier release names no silo, so it may belong to any that is ending.
        var isAnyEnding = facts.Rows.Any(row => row.IsGone && slots.All(slot => slot.Silo != row.Name)
            && facts.Now - (row.EvictedAt ?? row.LeftAt ?? facts.Now) < PatienceDefault);
        var serving = slots.Where(static slot => slot.Serves)
            .Where(slot => slot.Silo is { } silo ? !gone.Contains(silo) : !(slot.IsNode && isAnyEnding))
            .Aggregate(default(SlotSet), static (set, slot) => set.With(slot.Slot));
        return own.Exists(slot => facts.Survey.Views.Any(view =>
            view.All.Contains(slot.Slot) && !view.IsReadQuorum(serving.Except(default(SlotSet).With(slot.Slot)))));
    }

    /// <summary>Each silo that joins replaces one that was evicted before, or one that has left since.</summary>
    private static bool IsMassEviction(EvictionCase facts)
    {
        var steps =
            from row in facts.Rows
            from step in new (DateTime? Time, Func<int, int> Count)[]
            {
                (row.JoinedAt, static count => Math.Max(0, count - 1)),
                (row.EvictedAt, static count => count + 1),
                (row.LeftAt, static count => count == 0 ? 0 : count + 1),
            }
            where (facts.Now - step.Time)?.Duration() <= MassWindow
            orderby step.Time
            select step.Count;
        var missing = steps.Aggregate(0, static (count, step) => step(count));
        var all = missing + facts.Rows.Count(static row => !row.IsGone);
        return missing >= MassCount || 3 * missing >= all;
    }
}
