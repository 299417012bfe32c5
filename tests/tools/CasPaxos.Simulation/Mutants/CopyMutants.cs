using CasPaxos.Simulation.Copies;

namespace CasPaxos.Simulation;

/// <summary>Mutants of the steps by which a copy of a store begins to serve (rules 5 and P12).</summary>
internal static class CopyMutants
{
    private const string Marks = "slots/SlotMarks.cs";

    public static readonly Mutant[] All =
    [
        new(
            "copy-tells-no-mark",
            "A copy serves before any member knows of it, so its original can return.",
            new Patch(Marks, "others(), await store.BeginAsync())", "others(), mark: null)")),
        new(
            "copy-leaves-member-untold",
            "A copy serves although a member has failed between its answer and the copy's first mark.",
            new Patch(Marks, "members, told.Keys)", "members, answers.Keys)")),
        new(
            "witnesses-count-slots",
            "A store waits for as many witnesses as a quorum has votes, whatever their weights are.",
            new Patch(
                Marks,
                "Openings.CountMissingVotes(members, incarnation, witnesses)",
                "Openings.AnswersNeeded(members) - witnesses.Count()")),
        OfTeams(
            "team-witnesses-itself",
            "Only its own team hears the marks of a store, so the whole team can go back.",
            new Patch("slots/SlotServers.cs", "known.Teams.IndexOf(team) + 1", "known.Teams.IndexOf(team)")),
        OfTeams(
            "other-team-cannot-refuse",
            "The marks that another team has heard are ignored.",
            new Patch(Marks, "opening.Marks, [.. answers.Values], answers.Count +",
                "opening.Marks, [.. witnesses.Select(one => answers[one])], witnesses.Count() +")),
        OfTeams(
            "other-team-confirms",
            "A store counts a witness whom its own map has in another team.",
            new Patch(Marks, " && (members?.Map is null || members.FindSlot(other) is not null)", "")),
        OfTeams(
            "later-team-confirms",
            "A store from before the first map takes a member of another team for a new one of its own.",
            new Patch(Marks, "!IsOfAnotherTeam(other) && ", "")),
        OfTeams(
            "old-home-repeats-an-epoch",
            "A process changes a configuration register that has gone back to before the first map.",
            new Patch("slots/RecordedEpoch.cs", "known.Map is not null", "recorded.Map is not null")),
    ];

    private static Mutant OfTeams(string name, string sentence, Patch patch) =>
        new(name, sentence, patch) { From = TeamCopyRun.FirstSeed };
}
