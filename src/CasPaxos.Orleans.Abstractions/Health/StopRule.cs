using CasPaxos.Partitions;

namespace CasPaxos.Orleans.Health;

/// <summary>Decides whether one more node may stop. Every health check and every tool gives this answer.</summary>
internal static class StopRule
{
    /// <summary>Returns why no further node or database may stop; null if any one of them may.</summary>
    /// <param name="slots">The slots. One with a warning does not count, because it may fail next.</param>
    /// <param name="quorums">The quorums of a cluster with one team.</param>
    /// <param name="isChanging">True during a change of the members, when operations need two quorums.</param>
    /// <param name="teams">Null for one team. Otherwise each has its own quorum, and any node is meant.</param>
    public static string? FindObstacle(
        IEnumerable<SlotHealth> slots, Half quorums, bool isChanging, IReadOnlyList<TeamStatusInfo>? teams = null)
    {
        var all = slots.ToList();
        if (teams is not null && !isChanging)
        {
            return teams.Select(FindInTeam).OfType<string>().FirstOrDefault();
        }

        var well = SlotSet.Of(all.Where(static slot => slot.Reachable && (slot.Warning ?? slot.Store?.Warning) is null)
            .Select(static slot => slot.Slot));
        var count = $"{well.Count} of {all.Count} replicas serve without a warning";
        return isChanging ? "A change of the members is under way."
            : quorums.MarginOf(well) > 0 ? null
            : !quorums.IsWeighted ? $"{count}, and a quorum needs {quorums.ReadQuorum}."
            : $"{count}. They have {quorums.VotesOf(well)} votes, of which a quorum needs {quorums.ReadQuorum}, and " +
                $"one of them has {well.ToList().Select(quorums.WeightOf).DefaultIfEmpty().Max()}.";

        string? FindInTeam(TeamStatusInfo team) =>
            FindObstacle(all.Where(one => team.Slots.Contains(one.Slot)), team.Quorums, isChanging: false) is { } found
                ? $"In shard {team.Number}, {found}"
                : null;
    }

    /// <summary>The same for a configuration.</summary>
    public static string? FindObstacle(IEnumerable<SlotHealth> slots, Configuration configuration) =>
        FindObstacle(slots, configuration.Halves[^1], configuration.Changing.IsJoint, TeamStatusInfo.Of(configuration));

    /// <summary>The answer as a sentence.</summary>
    public static string Describe(string? obstacle, string subject = "node") =>
        obstacle is null ? $"One more {subject} may stop." : $"No {subject} may stop. {obstacle}";
}
