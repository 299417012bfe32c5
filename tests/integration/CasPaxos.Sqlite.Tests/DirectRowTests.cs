using CasPaxos.Simulation;

namespace CasPaxos.Sqlite.Tests;

/// <summary>A row that goes straight into the table replaces every older row of its key (rule 44).</summary>
public sealed class DirectRowTests
{
    private const string Writer = "StoreTransaction.cs";
    private const string Mover = "RecentMover.cs";

    private static readonly Mutant[] All =
    [
        new(
            "direct-row-behind-young-row",
            "A row goes into the table, and a recent row or erasure of its key still hides it.",
            new Patch(Writer, "(isYoung && !isOld) || ", "")),
        new(
            "direct-row-behind-old-row",
            "The same with a recent row of the old generation.",
            new Patch(Writer, "if (isLogged || isOld)", "if (isLogged)")),
        new(
            "direct-row-before-move",
            "The move of the same commit overwrites it with an older row.",
            new Patch(Writer, "_session.Registers.Write(key, row); // After", "// After"),
            new Patch(
                Writer,
                "var hasRows",
                "_direct.ForEach(one => _session.Registers.Write(one.Key, one.Row)); var hasRows")),
        new(
            "direct-row-moved-over",
            "The move of a later commit overwrites it with an older row.",
            new Patch(Mover, "IsOld: true)", "IsOld: _)")),
        new(
            "direct-row-leaves-no-key",
            "After a crash, nothing shows that the table has the newer row.",
            new Patch(Writer, "_changes, _direct, Recent)", "_changes, [], Recent)")),
        new(
            "direct-row-not-in-journal",
            "The journal does not name it, so other nodes and backups miss it.",
            new Patch(Writer, ".Concat(_direct.", ".Concat(_direct.Take(0).")),
        new(
            "direct-row-keeps-buffer",
            "It must become a recent row after all, and keeps the bytes of its request.",
            new Patch(Writer, "Copy(large.Row)", "large.Row")),
        new(
            "row-counts-before-its-commit",
            "Catching up skips a row whose transaction has failed.",
            new Patch(Writer, "_ = atOnce &&", "Committed.Add(1, key, after?.Accepted ?? default); _ = atOnce &&")),
        new(
            "entries-leave-before-their-rows",
            "A removal that was put off does not wait for the last move.",
            new Patch(Mover, "if (_next.Moved == _old.Length && _oldEntry", "if (_oldEntry")),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static mutant => mutant.Name)];

    [Fact]
    public void Some_seeds_have_no_violation()
    {
        SeedLoop.Require(DirectRowRun.Run, first: 0, count: 10);
        Assert.True(DirectRowRun.Run(seed: 0).Loaded > 40, "Keys must be erased and loaded again.");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => SeedLoop.Require(DirectRowRun.Run, first: 0, count: 200);

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var broken = MutantCompiler.Build(All.Single(one => one.Name == name), typeof(DirectRowRun));

        Assert.NotNull(SeedLoop.Hunt(broken, first: 0, count: 200).Violation);
    }
}
