using CasPaxos.Simulation;

namespace CasPaxos.Sqlite.Tests;

/// <summary>A scan that takes only some of the recent rows for each page still shows each row as it is.</summary>
public sealed class ScanSimulationTests
{
    private const string Scan = "scans/RecentScan.cs";
    private const string Rows = "scans/RecentRows.cs";

    private static readonly Mutant[] All =
    [
        new(
            "scan-reads-beyond-its-view",
            "A page has rows of the table whose recent rows it has not taken.",
            new Patch(Scan, "recent.End ?? request.Through", "request.Through")),
        new(
            "scan-ends-with-its-view",
            "A scan is complete when the table has no further row, although recent rows follow.",
            new Patch(Rows, "last is null && page.Count", "table.Complete && page.Count")),
        new(
            "scan-passes-old-rows",
            "A page goes as far as its young rows, although its old ones end earlier.",
            new Patch(Rows, "request with { Through = end ?? request.Through }", "request")),
        new(
            "scan-passes-young-rows",
            "A page goes as far as its old rows, although its young ones end earlier.",
            new Patch(Rows, "most) ?? end;", "most) is var young && end is null ? young : end;")),
        new(
            "scan-skips-behind-erased-rows",
            "After a page of erased rows, a scan leaves out the table's other rows up to the end of its view.",
            new Patch(Scan, "table.Complete ? recent.End : table.Rows[^1].Key", "recent.End ?? table.Rows[^1].Key")),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static mutant => mutant.Name)];

    [Fact]
    public void Some_seeds_have_no_violation() =>
        Assert.InRange(SeedLoop.Require(ScanRun.Run, first: 0, count: 10).Sum(static one => one.Rows), 5_000, 80_000);

    [Fact]
    public void Every_patch_fits() => Assert.All(All, static mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => SeedLoop.Require(ScanRun.Run, first: 0, count: 200);

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var broken = MutantCompiler.Build(All.Single(one => one.Name == name), typeof(ScanRun));

        Assert.NotNull(SeedLoop.Hunt(broken, first: 0, count: 200).Violation);
    }
}
