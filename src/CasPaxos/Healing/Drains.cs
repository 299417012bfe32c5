using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Healing;

/// <summary>
/// Makes the configuration follow the drain that an operator has recorded or cancelled (rule P13). The command writes
/// the <see cref="Wishes"/> in one step, so any process can do the rest.
/// </summary>
internal static class Drains
{
    /// <summary>
    /// The reason in the history by which the replacement of a drained member is recognised. Its text is a stored
    /// format: silos of release 0.8 compare it too.
    /// </summary>
    public static string ReasonOf(int slot) => $"Slot {slot} is drained.";

    /// <summary>Returns the numbers of the teams that are to be dissolved, in their order.</summary>
    public static List<int> FindLeaving(Configuration configuration, Wishes wishes)
    {
        return [.. (configuration.Map?.Teams ?? []).Where(Leaves).Select(static team => team.Number)];

        bool Leaves(Team team) => wishes.Draining.Count > 0 && (wishes.Leaving is { } stores
            ? team.Slots.ToList().Exists(slot => stores.Contains(configuration.Incarnations[slot]))
            : team.IsLeaving);
    }

    /// <summary>Returns the members of some teams.</summary>
    public static IEnumerable<Member> MembersOf(Configuration configuration, IReadOnlyCollection<int> teams) =>
        configuration.Teams.Where(team => teams.Contains(team.Holder.Team))
            .SelectMany(static team => team.All.ToList()).Select(slot => configuration.Members[slot]);

    /// <summary>Returns true while a drained node is a member, or a team is still to be dissolved.</summary>
    public static bool IsUnderWay(Configuration configuration, Wishes wishes) =>
        FindLeaving(configuration, wishes).Count > 0
        || configuration.Members.Any(member => wishes.Draining.Contains(member.Address));

    /// <returns>Null if the map marks exactly the teams that are to be dissolved.</returns>
    public static HealingStep.Mark? FindMark(Configuration configuration, Wishes wishes)
    {
        var leaving = FindLeaving(configuration, wishes);
        return (configuration.Map?.Teams ?? []).All(team => team.IsLeaving == leaving.Contains(team.Number))
            ? null
            : new(leaving, "An operator has begun or cancelled a drain.");
    }

    /// <summary>Ends a change that works against the wishes. It could take hours, or wait for dead nodes.</summary>
    /// <returns>Null if no change is under way, or if it may go on.</returns>
    public static HealingStep.TakeBack? FindTakeBack(ConfigurationRecord record, Wishes wishes)
    {
        const string Cancelled = "The drain was cancelled.";
        if (record is not { Change: not null, Configuration: var configuration })
        {
            return null;
        }

        var leaving = FindLeaving(configuration, wishes);
        if (configuration.Map is { IsHandingOver: true } map)
        {
            var moves = map.Holders.Where(static holder => holder.IsMoving).Distinct().ToList();
            return moves.Exists(move => leaving.Contains(move.Taker)) ? new("A shard that takes partitions is drained.")
                : moves.Exists(move => map.Find(move.Team).IsLeaving && !leaving.Contains(move.Team)) ? new(Cancelled)
                : null;
        }

        var team = configuration.Changing.Holder.Team;
        if (leaving.Contains(team) && configuration.Map!.CountOf(team) == 0)
        {
            return new($"Shard {team} is drained, and has no partitions.");
        }

        var isCancelled = configuration.All.Except(configuration.After).ToList().Exists(slot =>
            !wishes.Draining.Contains(configuration.Members[slot].Address)
            && record.History.Any(one => one.Epoch == configuration.Epoch && one.Reason == ReasonOf(slot)));
        return isCancelled ? new(Cancelled) : null;
    }
}
