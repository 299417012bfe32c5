using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Files;
using CasPaxos.Testing;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>The background checkpoint syncs its pages itself, in portions that suit the disk (rule D2).</summary>
public sealed class CheckpointTests
{
    [Theory]
    [InlineData(3_000, 32)]
    [InlineData(100_000, 1000)]
    [InlineData(10_000_000, 4096)]
    public void A_portion_is_what_the_disk_writes_in_10_ms(int pagesPerSecond, int expected)
    {
        var (pace, pages) = (new CheckpointPace(), 0);
        for (var sync = 0; sync < 10; sync++)
        {
            pages = Enumerable.Range(1, 10_000).First(_ => pace.Add());
            pace.Synced(TimeSpan.FromSeconds(1) * pages / pagesPerSecond);
        }

        Assert.InRange(pages, expected - 1, expected);
        Assert.Equal(expected == 32, pace.IsSlow);
    }

    [Fact]
    public async Task A_writer_that_has_waited_for_a_failing_checkpoint_does_not_end_the_log()
    {
        using var files = new FaultyFiles();
        await using var stores = await TestStores.CreateAsync(
            configure: usual => usual with { Files = files, LogBytesMax = 1 << 20 }, inMemory: true);
        await stores.OpenedAsync();
        var (syncing, writing) = (new TaskCompletionSource(), new TaskCompletionSource());
        files.Fail = step =>
        {
            // The log is full, so the writer raises the stamp, and then waits for the checkpoint. Only one sync fails.
            _ = step is { File: FileKind.Log, Kind: StepKind.Sync } && syncing.Task.IsCompleted
                && writing.TrySetResult();
            return step is { File: FileKind.Main, Kind: StepKind.Sync } && syncing.TrySetResult()
                && writing.Task.Wait(60_000) ? FileFault.SyncError : null;
        };

        await stores.Acceptor.AcceptAsync("a", B(1), new string('a', 2 << 20));
        await Eventually.HoldsAsync(() => Task.FromResult(syncing.Task.IsCompleted));

        await Assert.ThrowsAsync<AcceptorUnavailableException>(() => stores.Acceptor.AcceptAsync("b", B(1), "v"));
    }

    [Fact]
    public async Task A_failed_sync_in_the_middle_of_a_checkpoint_stops_the_store_and_loses_nothing()
    {
        using var files = new FaultyFiles();
        await using var stores = await TestStores.CreateAsync(
            configure: usual => usual with { Files = files, LogBytesMax = 4 << 20 }, inMemory: true);
        var (store, value, pages) = (await stores.OpenedAsync(), new string('a', 400 * LogFormat.PageBytes), 0);
        files.Fail = step =>
        {
            Interlocked.Add(ref pages, step is { File: FileKind.Main, Kind: StepKind.Write } ? 1 : 0);
            return step is { File: FileKind.Main, Kind: StepKind.Sync } ? FileFault.SyncError : null;
        };

        await stores.Acceptor.AcceptAsync("a", B(1), value);
        await Eventually.HoldsAsync(() => Task.FromResult(store.Health.Refusal is not null));

        Assert.InRange(pages, 1, 128);
        await Assert.ThrowsAsync<AcceptorUnavailableException>(() => stores.Acceptor.AcceptAsync("b", B(1), "v"));
        await stores.CloseAsync();
        files.Fail = static _ => null;
        Storage.StoreHealth.Forget(stores.Options[0].Path);
        stores.Open();
        Assert.Equal([value], (await stores.Acceptor.ScanAsync(ColdStores.All, default)).Rows.Values());
    }
}
