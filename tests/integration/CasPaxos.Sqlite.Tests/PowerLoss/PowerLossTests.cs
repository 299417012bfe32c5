using CasPaxos.Testing.Disks;

namespace CasPaxos.Sqlite.Tests.PowerLoss;

/// <summary>
/// A power failure discards any part of what was not synced. The store must open by itself afterwards, with every
/// change and promise that it has answered (rule 3). Each test also shows that it notices a missing sync.
/// </summary>
public sealed class PowerLossTests : IDisposable
{
    private readonly string _root = TestStores.NewFolder(inMemory: true);

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public async Task A_power_failure_during_or_after_the_creation_of_a_store_loses_nothing()
    {
        Skip.For(DiskShim.SkipReason);

        using var run = await Recording.MakeAsync(_root, openings: 1, changesEach: 3);

        AssertNoLoss(await run.FindLossAsync(failures: 200));
        foreach (var unsynced in (string[])["-wal", "/slot0", _root])
        {
            Assert.True(await run.FindLossAsync(failures: 200, unsynced) is not null, unsynced);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_power_failure_during_or_after_a_migration_loses_nothing()
    {
        Skip.For(DiskShim.SkipReason);
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        await (await FormatTests.MakeEarlierAsync(stores)).Image.WriteAsync();

        using var run = await Recording.MakeAsync(stores.Folder, openings: 1, changesEach: 1);

        AssertNoLoss(await run.FindLossAsync(failures: 600));
        Assert.NotNull(await run.FindLossAsync(failures: 600, unsynced: ".db"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_power_failure_while_the_log_begins_again_and_the_file_shrinks_loses_nothing()
    {
        Skip.For(DiskShim.SkipReason);

        using var run = await Recording.MakeAsync(_root, openings: 4, changesEach: 100);

        Assert.NotEqual(0, run.Count(DiskCallKind.Truncate, ".db"));
        AssertNoLoss(await run.FindLossAsync(failures: 600));
        Assert.NotNull(await run.FindLossAsync(failures: 600, unsynced: ".db"));
    }

    [Fact]
    public async Task A_commit_syncs_the_log_without_its_times_so_that_the_journal_of_the_file_system_rests()
    {
        Skip.For(DiskShim.SkipReason);

        using var run = await Recording.MakeAsync(_root, openings: 1, changesEach: 20);

        var syncs = run.ListLogSyncs();
        Assert.Equal("fsync", syncs[0]); // With it, SQLite makes the name of the log durable.
        Assert.InRange(syncs.Count(call => call == "fdatasync"), 20, int.MaxValue);
        Assert.InRange(syncs.Count(call => call == "fsync"), 1, 10); // One for each connection that syncs.
    }

    private static void AssertNoLoss(string? loss) => Assert.True(loss is null, loss);
}
