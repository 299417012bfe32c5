using CasPaxos.Simulation.Clusters;

namespace CasPaxos.Simulation;

/// <summary>Mutants of the steps by which a team that has gone back is noticed (rule P12).</summary>
internal static class CopyMutants
{
    private const string Marks = "client/SlotMarks.cs";

    public static readonly Mutant[] All =
    [
        Of(
            "team-witnesses-itself",
            "Only its own team hears the marks of a store, so the whole team can go back.",
            new Patch("client/SlotServers.cs", "known.Teams.IndexOf(team) + 1", "known.Teams.IndexOf(team)")),
        Of(
            "other-team-cannot-refuse",
            "The marks that another team has heard are ignored.",
            new Patch(Marks, "opening.Marks, [.. answers.Values], answers.Count +",
                "opening.Marks, [.. witnesses.Select(one => answers[one])], witnesses.Count() +")),
        Of(
            "other-team-confirms",
            "A store counts a witness whom its own map has in another team.",
            new Patch(Marks, " && (members?.Map is null || members.FindSlot(other) is not null)", "")),
        Of(
            "later-team-confirms",
            "A store from before the first map takes a member of another team for a new one of its own.",
            new Patch(Marks, "!IsOfAnotherTeam(other) && ", "")),
        Of(
            "old-home-repeats-an-epoch",
            "A process changes a configuration register that has gone back to before the first map.",
            new Patch("client/RecordedEpoch.cs", "known.Map is not null", "recorded.Map is not null")),
    ];

    private static Mutant Of(string name, string sentence, Patch patch) =>
        new(name, sentence, patch) { From = ClusterRun.FirstSeedOf("Rollback") };
}
