using CasPaxos.Simulation.Clusters;

namespace CasPaxos.Simulation;

/// <summary>Mutants of installs and of catching up (rules 44, 45, M17 and M20).</summary>
internal static class CatchUpMutants
{
    private const string Installs = "core/Installs.cs";
    private const string Choice = "core/CopyChoice.cs";
    private const string Listed = "core/ListedRows.cs";
    private const string Seeding = "core/Seeding.cs";
    private const string Verdict = "configuration.IsReadQuorum(agreeing) ? CopyStep.Install : CopyStep.Rewrite";

    public static readonly Mutant[] All =
    [
        Of(
            "install-from-a-minority",
            "A store installs the row of a peer, although no quorum holds it.",
            new Patch(Choice, Verdict, "CopyStep.Install")),
        Of(
            "install-drops-promise",
            "An install replaces the promise of the row by its own ballot.",
            new Patch(Installs, "Ballot.Max(state.Promised, copy.Accepted)", "copy.Accepted")),
        Of(
            "install-over-newer-row",
            "An install replaces a row that was accepted meanwhile.",
            new Patch(Installs, "copy.Accepted > state.Accepted", "copy.Accepted != state.Accepted")),
        Of(
            "install-after-erasure",
            "A slow install brings back a register that was erased since its sources were read.",
            new Patch(Installs, "> ticket.Erasures", "> long.MaxValue - 1")),
        Of(
            "install-into-lost-row",
            "A row that has lost its promise takes an install, and votes again.",
            new Patch(Installs, " || ReferenceEquals(state.Row, AcceptorRow.Lost)", "")),
        Of(
            "lone-row-is-passed",
            "A store passes a row of a peer that no quorum holds yet.",
            new Patch(Choice, Verdict, "configuration.IsReadQuorum(agreeing) ? CopyStep.Install : CopyStep.Pass")),
        Of(
            "comparison-ignores-ballots",
            "A comparison of all rows passes each key of which the store has any row.",
            new Patch(Choice, " || own.Current.Accepted < theirs.Accepted", "")),
        Of(
            "comparison-takes-a-neighbour",
            "A comparison of all rows takes the store's next row for one that it lacks.",
            new Patch(Choice, " || own.Current.Key != theirs.Key", "")),
        Of(
            "whole-one-short",
            "A store calls itself whole although an accept quorum has none of the slots that it has passed.",
            new Patch("core/Wholeness.cs", "half.AcceptQuorum)", "half.AcceptQuorum + 1)")),
        OfChange(
            "copied-from-one-slot",
            "A change copies the row of one slot, and does not rewrite it, although no quorum holds it.",
            new Patch(Listed, "== CopyStep.Install", "!= CopyStep.Pass")),
        OfChange(
            "copied-promise-left-behind",
            "A change copies a record, but its floor does not cover the promises of the rows.",
            new Patch("core/ChangeStep.cs", "new Floors(agreed.Promised, Version: 0)", "default(Floors)")),
        OfChange(
            "ahead-from-another-key",
            "A step that was listed ahead is used although the change stands at another key.",
            new Patch("core/ChangeStep.cs", " || real.After != After", " || real.After > After"))
            with { From = ClusterRun.FirstSeedOf("Changes") + 55 },
        OfChange(
            "seeded-over-a-gap",
            "A new node gets a position although another controller has taken some of the steps.",
            new Patch(Seeding, "|| leavesGap", "|| (leavesGap && epoch < 0)")),
        OfChange(
            "seeded-unconfirmed",
            "A new node gets a position although it may have missed an install or a rewrite.",
            new Patch(Seeding, "IsListed && _unconfirmed.Count == 0", "IsListed")),
        OfChange(
            "seeded-before-the-end",
            "A new node gets a position before the last page.",
            new Patch(Seeding, "IsListed && _unconfirmed.Count == 0", "_unconfirmed.Count == 0")),
    ];

    private static Mutant OfChange(string name, string sentence, Patch patch) =>
        new(name, sentence, patch) { From = ClusterRun.FirstSeedOf("Changes") };

    private static Mutant Of(string name, string sentence, params Patch[] patches) =>
        new(name, sentence, patches) { From = ClusterRun.FirstSeedOf("Races") };
}
