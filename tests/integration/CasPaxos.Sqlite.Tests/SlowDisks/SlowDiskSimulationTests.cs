using CasPaxos.Simulation;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>Nothing that a store does for a slow disk changes an answer (rules D1 to D5, and 33).</summary>
public sealed class SlowDiskSimulationTests
{
    private const string Jobs = "jobs/JobQueue.cs";
    private const string Cache = "disks/PageCache.cs";
    private const string Saver = "savers/RowSaver.cs";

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
        new(
            "cache-takes-overtaken-read",
            "A page that was read before a write enters the cache after it.",
            new Patch(Cache, "ChangesOf(offset)++;", "")),
        new(
            "cache-misses-write",
            "A cached page stays as it was.",
            new Patch(Cache, "page.CopyTo(old.Bytes);", "")),
        new(
            "cache-takes-cut-page",
            "A page that was read before the file was cut enters the cache afterwards.",
            new Patch(Cache, "changes++;", "")),
        new(
            "cache-keeps-evicted-name",
            "An evicted page is still found, with the bytes of its successor.",
            new Patch(Cache, "_pages.Remove(_frames[_hand].Offset);", "")),
        new(
            "log-ends-after-failed-sync",
            "The writer ends the log, although the database may lack its pages.",
            new Patch("disks/StoreLog.cs", "files.FailedSync is { } failure", "files.FailedSync is [] failure")),
        new(
            "sparse-page-misses-tombstone",
            "A large row that becomes a tombstone gets no flag.",
            new Patch("disks/RegisterTable.cs", "(id, flag) != known", "id != known?.Id")),
        new(
            "sparse-page-lacks-its-end",
            "A sparse page leaves its last row out too.",
            new Patch("disks/TableScan.cs", "isLast || !_request", "!_request")),
        new(
            "saver-reads-before-rows",
            "A read of a snapshot passes the old rows that wait for the file.",
            new Patch(Saver, "var result =", "if (_bytes > 0) return Task.FromResult(read(_saved)); var result =")),
        new(
            "saver-keeps-later-row",
            "A later row of a key replaces the saved one.",
            new Patch(Saver, " && !_saved.Contains(utf8)", ""),
            new Patch("savers/SavedRows.cs", "INSERT INTO saved", "REPLACE INTO saved")),
        new(
            "saver-outlasts-lost-row",
            "A snapshot is read although a row could not be saved.",
            new Patch(Saver, "End($\"its snapshot has ended: {failure.Message}\");", "")),
        new(
            "saver-outlasts-late-row",
            "A snapshot is read although the writer has given up waiting with a row.",
            new Patch(Saver, "End($\"its snapshot has ended: {reason}\");", "")),
        new(
            "saver-hides-further-rows",
            "A page of saved rows that ends early counts as complete.",
            new Patch("savers/SavedRows.cs", "Complete: false", "Complete: true")),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static mutant => mutant.Name)];

    [Fact]
    public void Scans_with_a_spool_equal_those_without() =>
        Assert.All(SeedLoop.Require(SpoolRun.Run, first: 0, count: 3), static run => Assert.True(run.Served > 100));

    [Fact]
    public void Jobs_pass_held_ones_only_without_a_common_key() =>
        Assert.All(SeedLoop.Require(QueueRun.Run, first: 0, count: 50), static run => Assert.True(run.Passed > 20));

    [Fact]
    public void A_cached_page_is_that_of_the_file() =>
        Assert.All(SeedLoop.Require(CacheRun.Run, first: 0, count: 100), static run => Assert.True(run.Hits > 20));

    [Fact]
    public void Sparse_pages_name_all_tombstones() =>
        Assert.All(SeedLoop.Require(SparseRun.Run, first: 0, count: 20), static run => Assert.True(run.Omitted > 10));

    [Fact]
    public void The_log_outlasts_a_failed_checkpoint() => Assert.All(
        SeedLoop.Require(CheckpointRun.Run, first: 0, count: 5), static run => Assert.True(run.LogBytes > 0));

    [Fact]
    public void A_read_finds_the_first_saved_row_of_each_key_or_fails() =>
        Assert.All(SeedLoop.Require(SaverRun.Run, first: 0, count: 50), static run => Assert.True(run.Reads > 3));

    [Fact]
    public void Every_patch_fits() => Assert.All(All, static mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => SeedLoop.Require(SpoolRun.Run, first: 0, count: 60);

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var mutant = All.Single(one => one.Name == name);
        var broken = MutantCompiler.Build(mutant, name.Split('-')[0] switch
        {
            "job" => typeof(QueueRun),
            "cache" => typeof(CacheRun),
            "saver" => typeof(SaverRun),
            "log" => typeof(CheckpointRun),
            "sparse" => typeof(SparseRun),
            _ => typeof(SpoolRun),
        });

        Assert.NotNull(SeedLoop.Hunt(broken, first: 0, count: 60).Violation);
    }
}
