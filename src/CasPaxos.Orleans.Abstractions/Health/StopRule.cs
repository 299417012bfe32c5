using CasPaxos.Partitions;

namespace CasPaxos.Orleans.Health;

/// <summary>Decides whether one more node may stop. Every health check and every tool gives this answer.</summary>
internal static class StopRule
{
    /// <summary>Returns why no further node or database may stop; null if any one of them may.</summary>
    /// <param name="slots">The slots. One with a warning does not count, because it may fail next.</param>
    /// <param name="quorum">The number of slots that every operation needs.</param>
    /// <param name="isChanging">True during a change of the members, when operations need two quorums.</param>
    /// <param name="teams">Null for one team. Otherwise each has its own quorum, and any node is meant.</param>
    public static string? FindObstacle(
        IEnumerable<SlotHealth> slots, int quorum, bool isChanging, IReadOnlyList<TeamStatusInfo>? teams = null)
    {
        var all = slots.ToList();
        if (teams is not null && !isChanging)
        {
            return teams.Select(FindInTeam).OfType<string>().FirstOrDefault();
        }

        var well = all.Count(static slot => slot.Reachable && slot.Store?.Warning is null);
        return isChanging ? "A change of the members is under way."
            : well > quorum ? null
            : $"{well} of {all.Count} slots serve without a warning, and a quorum needs {quorum}.";

        string? FindInTeam(TeamStatusInfo team) =>
            FindObstacle(all.Where(one => team.Slots.Contains(one.Slot)), team.Quorum, isChanging: false) is { } found
                ? $"In team {team.Number}, {found}"
                : null;
    }

    /// <summary>The same for a configuration.</summary>
    public static string? FindObstacle(IEnumerable<SlotHealth> slots, Configuration configuration) =>
        FindObstacle(slots, configuration.ReadQuorum, configuration.Changing.IsJoint, TeamStatusInfo.Of(configuration));

    /// <summary>The answer as a sentence.</summary>
    public static string Describe(string? obstacle) =>
        obstacle is null ? "One more node may stop." : $"No node may stop. {obstacle}";
}
