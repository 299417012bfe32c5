namespace CasPaxos.Simulation;

/// <summary>Mutants of the steps by which a copy of a store begins to serve (rule 5).</summary>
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
    ];
}
