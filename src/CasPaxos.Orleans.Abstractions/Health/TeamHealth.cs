using CasPaxos.Partitions;

namespace CasPaxos.Orleans.Health;

/// <summary>Health of one team, as this process sees it.</summary>
/// <param name="Team">Its slots, its share, and the partitions that it gives or takes.</param>
/// <param name="Serving">How many of its slots serve.</param>
/// <param name="Margin">How many more of them may fail; below 0 if it has no quorum.</param>
/// <param name="Zones">The zones that its nodes have reported, each once.</param>
public sealed record TeamHealth(TeamStatusInfo Team, int Serving, int Margin, IReadOnlyList<string> Zones)
{
    /// <summary>True if enough of its slots serve for every operation on its registers.</summary>
    public bool HasQuorum => Margin >= 0;

    internal bool IsWhole => Serving == Team.Slots.Count;

    /// <summary>True if registers cannot be used. Those that move need their taker too (rule P2).</summary>
    internal bool StopsRegisters => !HasQuorum && Team.Partitions + Team.Taking > 0;

    internal bool ServesRegisters => HasQuorum && Team.Partitions > 0;

    internal string State => !HasQuorum ? "no quorum" : IsWhole ? "serves" : "degraded";

    /// <summary>What is wrong, without names and addresses; null if all its slots serve.</summary>
    internal string? Problem => IsWhole ? null
        : $"Shard {Team.Number} {(HasQuorum ? "is degraded" : "has no quorum")}: {Serving} of its replicas " +
            $"{string.Join(", ", Team.Slots)} {(Serving == 1 ? "serves" : "serve")}.{Consequence}";

    private string Consequence => !StopsRegisters ? ""
        : $" {TeamStatusInfo.ShareOf(Team.Partitions + Team.Taking)} of the registers cannot be read or changed" +
            (Team.Number == 0 ? ", no silo can start, and no lock is granted." : ".");

    /// <param name="teams">The teams; null if the cluster has never grown.</param>
    /// <param name="slots">The slots of all teams.</param>
    /// <param name="configuration">
    /// Their configuration, if it is known. While a member is replaced, only it tells what a quorum is.
    /// </param>
    /// <returns>Null unless there are several teams.</returns>
    internal static TeamHealth[]? Of(
        IReadOnlyList<TeamStatusInfo>? teams, IEnumerable<SlotHealth> slots, Configuration? configuration = null) =>
        teams is { Count: > 1 } ? OfEach(teams, slots, configuration) : null;

    /// <summary>Does the same for any number of teams.</summary>
    internal static TeamHealth[] OfEach(
        IReadOnlyList<TeamStatusInfo> teams, IEnumerable<SlotHealth> slots, Configuration? configuration)
    {
        var all = slots.ToLookup(static slot => slot.Slot);
        return [.. teams.Select(Judge)];

        TeamHealth Judge(TeamStatusInfo team)
        {
            var own = team.Slots.SelectMany(slot => all[slot]).ToList();
            var serving = SlotSet.Of(own.Where(static slot => slot.Reachable).Select(static slot => slot.Slot));
            var margin = configuration?.TeamOf(team.Slots[0]).Halves
                .Min(half => half.MarginOf(serving));
            var zones = own.Select(static slot => slot.Store?.Zone).OfType<string>().Distinct()
                .Order(StringComparer.Ordinal);
            return new(team, serving.Count, margin ?? team.Quorums.MarginOf(serving), [.. zones]);
        }
    }

    /// <summary>Names the teams that are not whole, and first those without a quorum.</summary>
    internal static IEnumerable<string> ProblemsOf(IReadOnlyList<TeamHealth>? teams) =>
        (teams ?? []).OrderBy(static team => team.HasQuorum).Select(static team => team.Problem).OfType<string>();

    internal static TeamHealth[]? WithoutPlaces(IReadOnlyList<TeamHealth>? teams) =>
        teams?.Select(static team => team with { Zones = [] }).ToArray();
}
