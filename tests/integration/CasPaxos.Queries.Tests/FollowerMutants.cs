using CasPaxos.Simulation;

namespace CasPaxos.Queries.Tests;

/// <summary>Ways to break the follower, each with the violation that must show it.</summary>
internal static class FollowerMutants
{
    public static IReadOnlyList<(string Violation, Mutant Mutant)> All { get; } =
    [
        ("unchosen", new("follower-trusts-one-store", "A row counts without a quorum.", new Patch(
            "FollowerRules.cs", "if (view.IsReadQuorum(", "if (candidate.IsWhole || view.IsReadQuorum("))),
        ("barrier", new("follower-passes-lone-row", "A quorum with a lower ballot settles a named one.", new Patch(
            "FollowerRules.cs", "seen.Row.Accepted >= named && ", ""))),
        ("barrier", new("cut-journal-is-ignored", "Only a store without any position is compared.", new Patch(
            "Follower.cs",
            "static end => end.Page.Changes is null",
            "end => !positions.ByStore.ContainsKey(configuration.Incarnations[end.Slot])"))),
        ("barrier", new("position-outlasts-change-log", "A database whose log is off keeps its position.", new Patch(
            "Follower.cs", "positions = positions.Without(StoresOf(ends.Except(nodes)));", ""))),
        ("barrier", new("comparison-skips-ledger", "Erased registers keep their rows.", new Patch(
            "Comparison.cs", "IsInPage(key) && IsCompared(key)", "false"))),
        ("barrier", new("comparison-forgives-silence", "A store that has missed a page counts.", new Patch(
            "Comparison.cs", "{ Stores = stores, ", "{ "))),
        ("barrier", new("position-outlasts-hand-over", "Positions hold in every layout.", new Patch(
            "JournalPositions.cs", "configuration.Map?.Layout ?? 0", "0L"))),
        ("barrier", new("position-before-rows", "Positions are stored first.", new Patch(
            "Follower.cs", "await pass.ApplyAsync(", "await pass.CommitAsync(proven, stop); await pass.ApplyAsync("))),
        ("barrier", new("position-before-comparison", "A compared store's position is stored at once.", new Patch(
            "Follower.cs", "CommitAsync(proven,", "CommitAsync(positions,"))),
        ("backwards", new("stamp-after-reads", "A commit reads the stamp that it then checks.", new Patch(
            "TargetLease.cs", "var next = Head!", "await IsHeldAsync(stop); var next = Head!"))),
        ("barrier", new("one-journal-is-enough", "Any store completes a pass.", new Patch(
            "FollowerRules.cs", "Wholeness.IsProvenBy(view, passed)", "view.All.Intersect(passed).Count > 0"))),
        ("barrier", new("one-team-is-enough", "Any team completes a pass.", new Patch(
            "FollowerRules.cs", "Views.All(", "Views.Any("))),
        ("barrier", new("barrier-joins-running-pass", "A pass that began before the call ends it.", new Patch(
            "FollowerLoop.cs", "_passes + 1", "_complete.Number + 1"))),
        ("barrier", new("barrier-joins-comparison", "A comparison of databases counts from its end.", new Patch(
            "Follower.cs", "new(compared.Began,", "new(start,"))),
        ("foreign", new("target-takes-any-cluster", "A restored cluster writes the former one's tables.", new Patch(
            "TargetHead.cs", "own.Cluster != Definition.Cluster || ", ""))),
        ("failed", new("failure-is-final", "A failed key waits for its next change.", new Patch(
            "ChosenReader.cs", " && entry.Failure is null", ""))),
        ("older", new("older-mapping-takes-over", "The version of the tables is ignored.", new Patch(
            "TargetHead.cs", "own.Version < Definition.Version", "own.Version < 0"))),
        ("older", new("new-mapping-skips-keys", "An unchanged ETag keeps the rows of a former mapping.", new Patch(
            "ChosenReader.cs", " && entry.Build == build", ""))),
        ("barrier", new("deletion-keeps-rows", "An absent register is never a change.", new Patch(
            "ChosenReader.cs", "=> entry is null", "=> entry is null || etag is { IsAbsent: true }"))),
    ];
}
