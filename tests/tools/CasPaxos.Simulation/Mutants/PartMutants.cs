namespace CasPaxos.Simulation;

/// <summary>Mutants of large values and of the collector of parts (rules 34 to 36).</summary>
internal static class PartMutants
{
    private const string Write = "roots/LargeWrite.cs";
    private const string Values = "roots/LargeValues.cs";
    private const string Collector = "roots/PartCollector.cs";
    private const string ReadOfRoot = "    && await roots.GetAsync(root, cancellationToken) is";

    public static readonly Mutant[] All =
    [
        new(
            "upload-is-garbage",
            "The collector deletes the parts of an upload that can still be committed.",
            new Patch("core/Claims.cs", " || LargeValue.IsBound(part.Id, _etag)", "")),
        new(
            "announced-is-garbage",
            "The collector deletes the parts of an upload that the root has announced.",
            new Patch("core/Claims.cs", "Root?.Pending.Contains(part.Id) == true || ", "")),
        new(
            "uploads-share-parts",
            "Uploads for the same ETag have the same id.",
            new Patch(Write, "_parts!.NextRandom()", "0")),
        new(
            "upload-bound-to-absence",
            "A first upload is bound to the absence of its root, which can return.",
            new Patch(Write, "= await FindRootAsync(", "= own.IsAbsent ? default : await FindRootAsync("))
        {
            From = 120,
        },
        new(
            "commit-without-all-parts",
            "A writer commits although a part has failed.",
            new Patch(Write, "        return failure;", "        return null;"))
        {
            From = 185,
        },
        new(
            "commit-is-blind",
            "The commit does not depend on the ETag to which the upload is bound.",
            new Patch(Write, "new Change.CompareAndSwap(own, bytes)", "new Change.Put(bytes)")),
        new(
            "unknown-commit-abandoned",
            "A writer deletes its parts although its commit may still be applied.",
            new Patch(Write, "outcome is Outcome.Unavailable or", "outcome is Outcome.Unknown or"))
        {
            From = 305,
        },
        new(
            "renewal-is-visible",
            "Ending an upload changes the ETag that writers see.",
            new Patch(Values, "shown: etag", "shown: null")),
        new(
            "missing-part-is-damage",
            "A reader reports damage if the value was only replaced.",
            new Patch(Values, "again.Current.ETag != found.ETag", "reads < 0")),
        new(
            "upload-never-ended",
            "The collector waits for a killed writer forever.",
            new Patch(Collector, "old.Length > 0", "old.Length < 0"))
        {
            From = 135,
        },
        new(
            "upload-ended-by-the-clock",
            "The collector deletes an old upload without a change of its root.",
            new Patch(Collector, "pass.Abandoned.Contains(found.Part.Id)", "pass.IsOld?.Invoke(found.Key) == true")),
        new(
            "root-before-parts",
            "The collector judges parts by a root that it has read before their listing.",
            new Patch(Collector, "_seen = [];", "_seen = []; private Dictionary<RegisterKey, Outcome> _old = [];"),
            new Patch(
                Collector,
                ReadOfRoot,
                "&& (_old.Remove(root, out var old) ? old : _old[root] = await roots.GetAsync(root)) is")),
        new(
            "silent-root-is-absent",
            "The collector takes a root that it cannot read for absent.",
            new Patch(
                Collector,
                ReadOfRoot,
                "&& (await roots.GetAsync(root) as Outcome.Applied ?? new(default, default)) is")),
        new(
            "collector-never-rests",
            "The collector works during a restore.",
            new Patch(Collector, "why != PartStore.Loss || !pass.IgnoresLoss", "false")),
        new(
            "part-deleted-blindly",
            "The collector deletes a part that a restore has written again since the listing.",
            new Patch(Collector, "new Change.Delete(found.ETag)", "new Change.Delete(Expected: null)"))
        {
            From = 290,
        },
    ];
}
