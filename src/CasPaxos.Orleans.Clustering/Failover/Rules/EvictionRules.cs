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
        var mayLive = nodeAnswers || facts.Observed.Silence < needed;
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
        var serving = slots.Where(slot => slot.Serves && !gone.Contains(slot.Silo ?? ""))
            .Aggregate(default(SlotSet), static (set, slot) => set.With(slot.Slot));
        return own.Exists(slot => facts.Survey.Views.Any(view =>
            view.All.Contains(slot.Slot) && !view.IsReadQuorum(serving.Except(default(SlotSet).With(slot.Slot)))));
    }

    /// <summary>Each silo that joins replaces one that was evicted before.</summary>
    private static bool IsMassEviction(EvictionCase facts)
    {
        var evictions = facts.Rows.Select(static row => row.EvictedAt).OfType<DateTime>()
            .Where(time => (facts.Now - time).Duration() <= MassWindow);
        var missing = evictions.Select(static time => (Time: time, Change: 1))
            .Concat(facts.Rows.Select(static row => (Time: row.JoinedAt, Change: -1)))
            .OrderBy(static step => step.Time)
            .Aggregate(0, static (count, step) => Math.Max(0, count + step.Change));
        var all = missing + facts.Rows.Count(static row => !row.IsGone);
        return missing >= MassCount || 3 * missing >= all;
    }
}
