namespace CasPaxos.Simulation;

/// <summary>Mutants of the planner of a cluster with teams (rules P11 and P13).</summary>
internal static class GrowthMutants
{
    private const string Planner = "core/ClusterPlanner.cs";
    private const string Growth = "core/Growth.cs";

    public static readonly Mutant[] All =
    [
        new(
            "planner-grows-unasked",
            "Spares form teams although no operator has allowed it.",
            new Patch(Planner, "wishes.MayGrow && isSettled", "isSettled")),
        new(
            "planner-heals-in-a-storm",
            "Members are replaced while a third of all are silent.",
            new Patch(Planner, "FindStorm(view) ?? ", "")),
        new(
            "zones-before-healing",
            "A team spreads over zones while a later team waits with a dead member.",
            new Patch(Planner, " ?? steps.Find(step => ReplacesSilent(view, step))", "")),
        new(
            "hand-over-delays-healing",
            "A dead member waits for the end of a hand-over.",
            new Patch(Planner, "&& !serving.Contains(slot)", "&& slot < 0")),
        new(
            "taker-exceeds-its-share",
            "One team takes all that is offered, and passes it on later.",
            new Patch(Growth, "taken < wanted && ", "")),
        new(
            "team-in-one-zone",
            "A new team takes the next spares, in whatever zones they are.",
            new Patch("core/NewTeams.cs", "Count() >= zones)", "Count() >= 1)")),
        new(
            "drain-needs-its-command",
            "The silos mark no team for a drain whose command has died.",
            new Patch("core/Drains.cs", "wishes.Leaving is { } stores", "wishes.Leaving is { Count: 0 } stores")),
        new(
            "cancelled-drain-goes-on",
            "The hand-over of a cancelled drain runs to its end.",
            new Patch("core/Drains.cs", "map.Find(move.Team).IsLeaving &&", "move.Team < 0 &&"))
        {
            From = 28,
        },
    ];
}
