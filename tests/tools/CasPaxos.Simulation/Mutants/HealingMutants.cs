namespace CasPaxos.Simulation;

/// <summary>Mutants of self-healing (rules M12 and M16).</summary>
internal static class HealingMutants
{
    private const string Planner = "core/HealingPlanner.cs";
    private const string Former = "core/FormerStores.cs";

    public static readonly Mutant[] All =
    [
        new(
            "healing-trades-a-copy",
            "A change that nobody has asked for ends although the new member lacks registers.",
            new Patch("core/Rewriter.cs", "!HasQuorum || LacksHolder", "!HasQuorum")),
        new(
            "healing-without-patience",
            "A member is replaced as soon as it is silent.",
            new Patch(Planner, "SilenceOf(view, one.Slot) >= replaceAfter", "!one.Serves")),
        new(
            "healing-counts-an-outage",
            "The time without a quorum counts against the node that returns last.",
            new Patch(Planner, "!hasQuorum || now - _now > GapMax", "now - _now > GapMax")),
        new(
            "healing-counts-its-own-pause",
            "A planner that was paused takes a member for silent all the time.",
            new Patch(Planner, "!hasQuorum || now - _now > GapMax", "!hasQuorum")),
        new(
            "healing-overrules-an-operator",
            "The planner takes back a change that an operator has begun.",
            new Patch(Planner, "change.By == Name ? FindTakeBack(view) : null", "FindTakeBack(view)"))
        {
            From = 1073,
        },
        new(
            "healing-takes-any-empty-node",
            "A node that waits for an operator's command is used as a spare.",
            new Patch(Planner, "node => node.IsSpare && ", "node => ")),
        new(
            "healing-shares-a-machine",
            "A spare joins although it is on the machine of a member.",
            new Patch(Planner, "!SharesMachine(view, node)", "true")),
        new(
            "healing-never-rests",
            "Members move between zones although that separates nothing.",
            new Patch(Planner, "CountIn(view, spare.Zone) + 1 <", "CountIn(view, spare.Zone) <")),
        new(
            "new-member-sets-itself-aside",
            "A node takes an earlier configuration for proof that its store has left.",
            new Patch(Former, "&& adopted.Epoch <= current.Epoch", "")),
        new(
            "former-store-deleted-too-early",
            "The files of a former store are deleted although a member has been in trouble.",
            new Patch(Former, "areAllWell ? _wellSince ?? now : null", "_wellSince ?? now")),
    ];
}
