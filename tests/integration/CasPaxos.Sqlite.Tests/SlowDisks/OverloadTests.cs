using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Files;
using CasPaxos.Testing;
using static CasPaxos.Sqlite.Tests.SlowDisks.ColdStores;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>A store tells a disk that is busy from one that hangs. A stalled machine only causes repetitions.</summary>
public sealed class OverloadTests
{
    private const int Rows = 3000;

    [Theory]
    [InlineData(true, "no answer in 4 s")]
    [InlineData(false, "no answer in 1 s")]
    public async Task A_request_waits_longer_only_while_the_disk_delivers_other_rows(bool delivers, string reason)
    {
        using var files = new FaultyFiles();
        await using var stores = await CreateAsync(Rows, files);
        await stores.ReopenAsync(usual => usual with { AnswerTimeout = TimeSpan.FromSeconds(1), CacheBytes = 1 << 20 });
        var store = await stores.OpenedAsync();
        files.Fail = static _ =>
        {
            Thread.Sleep(1);
            return null;
        };

        await Eventually.HoldsAsync(async () =>
        {
            var request = stores.Acceptor.RunAsync(static _ => new TaskCompletionSource<bool>().Task, default);
            for (; delivers && !request.IsCompleted; await Task.Delay(20))
            {
                await store.Prefetcher.FetchAsync([new(KeyOf(Random.Shared.Next(Rows)))]);
            }

            return (await Assert.ThrowsAsync<AcceptorUnavailableException>(() => request)).Message.Contains(reason);
        });
    }

    [Fact]
    public async Task Pages_that_the_writer_needs_at_once_are_fetched_until_they_are_cached()
    {
        await using var stores = await CreateAsync(rows: 1);
        var (store, reads) = (await stores.OpenedAsync(), new int[20]);

        await Eventually.HoldsAsync(async () =>
        {
            Array.Clear(reads);
            await store.Prefetcher.CacheAllAsync(reads.Length, (_, part) =>
                new ReadLatency().Add(offset: 0, TimeSpan.FromMilliseconds(++reads[part] <= 2 ? 1 : 0)));
            return Array.TrueForAll(reads, static count => count == 3);
        });
    }

    [Fact]
    public async Task An_install_does_not_wait_until_the_pages_of_the_writer_are_fetched()
    {
        await using var stores = await CreateAsync(rows: 1);
        var (store, disk) = (await stores.OpenedAsync(), new TaskCompletionSource());
        var install = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        var fetched = store.Prefetcher.CacheAllAsync(count: 20, (_, _) => disk.Task.Wait());
        store.Prefetcher.FetchForBulk([new(KeyOf(0))], install.SetResult);
        var first = await Task.WhenAny(install.Task, Task.Delay(TimeSpan.FromMinutes(1)));
        disk.SetResult();
        await fetched;

        Assert.Same(install.Task, first);
    }

    [Fact]
    public async Task A_scan_does_not_wait_until_other_bulk_work_is_done()
    {
        await using var stores = await CreateAsync(rows: 1);
        await stores.ReopenAsync(usual => usual with { AnswerTimeout = TimeSpan.FromSeconds(1) });
        var (store, disk) = (await stores.OpenedAsync(), new TaskCompletionSource());

        var fetched = store.Prefetcher.ReadAllAsync(count: 20, (_, _) => disk.Task.Wait());
        var scan = store.Prefetcher.FetchForScanAsync([new(KeyOf(0))], limit: TimeSpan.FromMilliseconds(100));
        var first = await Task.WhenAny(scan, Task.Delay(TimeSpan.FromMinutes(1)));
        disk.SetResult();
        await fetched;

        Assert.Same(scan, first);
    }

    [Fact]
    public async Task A_cold_store_whose_writer_waits_serves_until_its_last_commit_is_old()
    {
        await using var stores = await CreateAsync(rows: 1);
        await stores.ReopenAsync(usual => usual with { AnswerTimeout = TimeSpan.FromSeconds(1) });
        var store = await stores.OpenedAsync();

        await Eventually.HoldsAsync(async () =>
        {
            await stores.Acceptor.StatusAsync(default);
            var disk = new TaskCompletionSource();
            var waiting = store.WriteAsync(_ => disk.Task.Wait(TimeSpan.FromMinutes(5)));
            var atFirst = await stores.Acceptor.StatusAsync(default);
            await Eventually.HoldsAsync(async () => !(await stores.Acceptor.StatusAsync(default)).Serves);
            disk.SetResult();
            return await waiting && atFirst.Serves;
        });
    }
}
