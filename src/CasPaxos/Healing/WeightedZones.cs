using CasPaxos.Partitions;

namespace CasPaxos.Healing;

/// <summary>Keeps the planner from changing which zone of a team with weights can go on alone (rule W5).</summary>
internal static class WeightedZones
{
    /// <summary>Returns the spares that may take the votes of a member: those of its own zone, if it has any.</summary>
    public static IEnumerable<EmptyNode> Filter(HealingView view, MemberReport member, IEnumerable<EmptyNode> spares)
    {
        var half = view.Record.Configuration.TeamOf(member.Slot).Halves[0];
        return !half.IsWeighted ? spares
            : spares.Where(spare => spare.Zone == member.Zone).ToList() is [_, ..] near ? near
            : spares.Where(spare => !half.IsQuorum(SlotsIn(spare.Zone).With(member.Slot), half.AcceptQuorum));

        // A member whose zone is not known may be in any.
        SlotSet SlotsIn(string zone) =>
            SlotSet.Of(view.Members.Where(one => (one.Zone ?? zone) == zone).Select(static one => one.Slot));
    }
}
