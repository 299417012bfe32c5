using CasPaxos.Simulation.Clusters;

namespace CasPaxos.Simulation;

/// <summary>Mutants of the continuous backup (rules 46 to 48).</summary>
internal static class ChainMutants
{
    private const string Step = "core/ChainStep.cs";
    private const string Folder = "core/ChainFolder.cs";

    /// <summary>Few seeds have what these need, such as a row that stays on one store. Scripts catch them.</summary>
    public static readonly Mutant[] Scripted =
    [
        new(
            "chain-trusts-a-lone-row",
            "A key is not read again although only one store has its newest row.",
            new Patch(Step, "(winner.IsZero || configuration.OwnerOf(register.Key).IsReadQuorum(holders))", "true")),
        new(
            "chain-trusts-damage",
            "A key is not read again although a damaged row may hide a newer value.",
            new Patch(Step, "register.All(one => checksum.IsIntact(one.Row.Value.Span, one.Row.Accepted))", "true")),
        new(
            "chain-forgets-an-absent-store",
            "The open keys of a store are closed by a cut that has not read this store.",
            new Patch(Step, "stores.Add(unread);", "stores.Add(unread with { Open = _open });")),
        new(
            "chain-passes-an-unread-store",
            "The position of a store advances although it was not read to the end.",
            new Patch(Step, "Sources.Contains(slot) && _positions", "_positions")),
        new(
            "chain-deletes-a-broken-chain",
            "The recent files of a broken chain are deleted as soon as there is a new base.",
            new Patch(Folder, "Files[FindFirstKept(Files, kept, gapMax)].Number", "long.MaxValue")),
        new(
            "chain-keeps-an-old-base",
            "A base stays, with its deleted values, for as long as any kept moment follows it.",
            new Patch(Folder, "> OverhangOf(kept) ? chain : null", "> TimeSpan.MaxValue ? chain : null")),
    ];

    public static readonly Mutant[] All =
    [
        Of(
            "chain-ignores-a-trimmed-journal",
            "A journal that no longer reaches back counts as one without changes.",
            new Patch(Step, "_lost.Add(configuration.Incarnations[slot]);", "AddToBase(slot, position);")),
        Of(
            "chain-from-one-store",
            "A file is written from fewer stores than a prepare quorum.",
            new Patch(Step, "CutPage.Suffices(configuration, Sources)", "Sources.Count > 0")),
        Of(
            "chain-lets-the-older-file-win",
            "A merge prefers the line of the earlier file.",
            new Patch("core/ChainMerge.cs", "age: -index", "age: index")),
        Of(
            "chain-by-numbers",
            "An increment is laid over the file with the number before, and not over its parent.",
            new Patch(
                Folder,
                "id = file.Parent)",
                "id = file.Parent is null ? null : Restorable.LastOrDefault(one => one.Number < file.Number)?.Id)")),
        Of(
            "chain-counts-an-orphan",
            "A file counts as restorable although its parent is missing.",
            new Patch(
                Folder, "new Queue<ChainFile>(children[null])", "new Queue<ChainFile>(children[null].Concat(Files))")),
        Of(
            "chain-deletes-by-age",
            "An old file is deleted although a kept moment needs it.",
            new Patch(Folder, " && !needed.Contains(file)", "")),
        Of(
            "chain-trusts-the-clock",
            "A jump of the clock makes all earlier files old.",
            new Patch(Folder, "Math.Clamp(gap.Ticks, 0, gapMax.Ticks)", "gap.Ticks")),
        Of(
            "chain-counts-a-damaged-file",
            "A moment counts as restorable although one of its files has failed its verification.",
            new Patch(Folder, "!file.IsDamaged", "true")),
    ];

    private static Mutant Of(string name, string sentence, Patch patch) =>
        new(name, sentence, patch) { From = ChainWriters.FirstSeed };
}
