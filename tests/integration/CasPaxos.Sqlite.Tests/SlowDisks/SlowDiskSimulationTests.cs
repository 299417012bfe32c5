using CasPaxos.Simulation;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>Neither a spool nor a job that waits for its rows changes an answer (rules D1 and D3).</summary>
public sealed class SlowDiskSimulationTests
{
    private const string Jobs = "jobs/JobQueue.cs";

    private static readonly Mutant[] All =
    [
        new(
            "job-passes-its-key",
            "A job passes one of the same key that waits for its rows.",
            new Patch(Jobs, " || (kept > 0 && _passed.Overlaps(job.Keys))", "")),
        new(
            "job-passes-a-follower",
            "A job passes one of the same key that only waits for a third one.",
            new Patch(Jobs, "_passed.UnionWith(job.Keys);", "_passed.UnionWith(job.IsHeld ? job.Keys : []);")),
        new(
            "spool-ignores-writes",
            "A scan takes a copy although its row has changed.",
            new Patch("spools/SpooledRows.cs", " && !written.MayContain(key)", "")),
        new(
            "spool-ignores-the-pointer",
            "A scan takes a copy although the key points to another row.",
            new Patch("spools/SpooledRows.cs", " && copy.Id == id", "")),
        new(
            "spool-outlasts-its-watch",
            "A scan takes a copy after the writer has stopped reporting its changes.",
            new Patch("spools/Spool.cs", "_written.End();", "")),
        new(
            "spool-loses-promises",
            "A copy has the accepted ballot as its promise.",
            new Patch("spools/SpoolFile.cs", "Write(row.Promised,", "Write(row.Accepted,")),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static mutant => mutant.Name)];

    [Fact]
    public void Scans_with_a_spool_equal_those_without() =>
        Assert.All(SeedLoop.Require(SpoolRun.Run, first: 0, count: 3), static run => Assert.True(run.Served > 100));

    [Fact]
    public void Jobs_pass_held_ones_only_without_a_common_key() =>
        Assert.All(SeedLoop.Require(QueueRun.Run, first: 0, count: 50), static run => Assert.True(run.Passed > 20));

    [Fact]
    public void Every_patch_fits() => Assert.All(All, static mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => SeedLoop.Require(SpoolRun.Run, first: 0, count: 60);

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    public void A_mutant_is_caught(string name)
    {
        var mutant = All.Single(one => one.Name == name);
        var broken = MutantCompiler.Build(mutant, mutant.Patches[0].File == Jobs ? typeof(QueueRun) : typeof(SpoolRun));

        Assert.NotNull(SeedLoop.Hunt(broken, first: 0, count: 60).Violation);
    }
}
