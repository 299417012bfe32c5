namespace CasPaxos.Orleans.Health;

/// <summary>Decides whether one more node may stop. Every health check and every tool gives this answer.</summary>
internal static class StopRule
{
    /// <summary>Returns why no further node or database may stop; null if any one of them may.</summary>
    /// <param name="slots">The slots. One with a warning does not count, because it may fail next.</param>
    /// <param name="quorum">The number of slots that every operation needs.</param>
    /// <param name="isChanging">True during a change of the members, when operations need two quorums.</param>
    public static string? FindObstacle(IEnumerable<SlotHealth> slots, int quorum, bool isChanging)
    {
        var all = slots.ToList();
        var well = all.Count(static slot => slot.Reachable && slot.Store?.Warning is null);
        return isChanging ? "A change of the members is under way."
            : well > quorum ? null
            : $"{well} of {all.Count} slots serve without a warning, and a quorum needs {quorum}.";
    }

    /// <summary>The same for a configuration.</summary>
    public static string? FindObstacle(IEnumerable<SlotHealth> slots, Configuration configuration) =>
        FindObstacle(slots, configuration.ReadQuorum, configuration.IsJoint);

    /// <summary>The answer as a sentence.</summary>
    public static string Describe(string? obstacle) =>
        obstacle is null ? "One more node may stop." : $"No node may stop. {obstacle}";
}
