using CasPaxos.Cuts;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Simulation;

namespace CasPaxos.AdoNet.Tests;

/// <summary>Rule 33. See <see cref="RollingSnapshotRun"/>.</summary>
public sealed class RollingSnapshotTests
{
    private const string Source = "RollingSnapshot.cs";

    private static readonly Mutant[] All =
    [
        new(
            "roll-reads-the-log-first",
            "A change between the read of the log and the new transaction is not saved.",
            new Patch(Source, "|| await begin()", "|| !await SaveChangedAsync(deadline) || await begin()"),
            new Patch(Source, "isSaved = await SaveChangedAsync(deadline);", "isSaved = true;")),
        new("roll-reads-one-page", "One page of the log is enough.", new Patch(Source, "_position >= end", "true")),
        new(
            "roll-passes-lost-entries",
            "A log that has lost entries counts as empty.",
            new Patch(Source, "SaveAsync(page.Changes, deadline)", "SaveAsync(page.Changes ?? [], deadline)")),
        new(
            "roll-passes-its-deadline",
            "Rows that were not saved in time count as saved.",
            new Patch(Source, "return keys.Count == 0;", "return true;")),
        new(
            "roll-without-room",
            "A transaction is replaced although a row was not saved.",
            new Patch(Source, "(!rows.All(saved.TryAdd))", "(!rows.All(row => saved.TryAdd(row) || true))")),
        new(
            "small-table-without-room",
            "The last transaction ends although a row was not saved.",
            new Patch(Source, "page.Rows.All(saved.TryAdd)", "page.Rows.All(row => saved.TryAdd(row) || true)")),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static mutant => mutant.Name)];

    [Fact]
    public void Each_read_shows_the_first_moment()
    {
        var runs = SeedLoop.Require(RollingSnapshotRun.Run, first: 0, count: 300);

        Assert.InRange(runs.Sum(static run => run.Rolls), 300, 2_000);
        Assert.InRange(runs.Sum(static run => run.SavedWhole), 20, 250);
    }

    [Fact]
    public void After_a_failure_of_the_disk_no_further_row_is_saved()
    {
        var attempts = 0;
        using var saved = new SavedRows(
            () => attempts++ == 0 ? throw new IOException("full") : new MemoryStream(), 1000, static () => 1000);
        var row = new CutRow(new("a"), new(1, default), "value"u8.ToArray());

        Assert.False(saved.TryAdd(row));
        Assert.False(saved.TryAdd(row));
        Assert.Null(saved.Find(row.Key));
    }

    [Fact]
    public void Every_patch_fits() => Assert.All(All, static mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var broken = MutantCompiler.Build(All.Single(one => one.Name == name), typeof(RollingSnapshotRun));

        Assert.Contains("the snapshot shows", SeedLoop.Hunt(broken, first: 0, count: 300).Violation);
    }
}
