using CasPaxos.Acceptors;
using CasPaxos.Increments;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Cuts;
using CasPaxos.Sqlite.Files;
using CasPaxos.Testing;
using static CasPaxos.Sqlite.Tests.SlowDisks.ColdStores;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>A store whose pages are not cached reads many of them at once, and answers as any other.</summary>
public sealed class ColdReadTests
{
    private const int Rows = 1000;

    private static bool IsReader => Thread.CurrentThread.Name == "CasPaxos store reader";

    [Theory]
    [InlineData(1L << 30, 10, true)]
    [InlineData(1L << 30, 500, false)]
    [InlineData(1L << 20, 1, false)]
    public void A_large_file_is_cold_while_many_of_its_reads_are_slow(long offset, int readsForEachMiss, bool isCold)
    {
        var latency = new ReadLatency();
        for (var read = 1; read <= 5000; read++)
        {
            latency.Add(offset, TimeSpan.FromMicroseconds(read % readsForEachMiss == 0 ? 1000 : 3));
        }

        Assert.Equal(isCold, latency.IsCold);
        for (var read = 1; read <= 5000; read++)
        {
            latency.Add(offset, TimeSpan.FromMicroseconds(3));
        }

        Assert.False(latency.IsCold);
    }

    [Fact]
    public async Task Cold_rows_are_read_at_once_while_the_writer_serves_other_keys()
    {
        using var files = new FaultyFiles();
        await using var stores = await CreateAsync(Rows, files);
        await stores.Acceptor.AcceptAsync("hot", B(2), "first");
        var (disk, waiting) = (new TaskCompletionSource(), 0);
        files.Fail = _ => IsReader && Interlocked.Increment(ref waiting) > 0 && !disk.Task.Wait(60_000)
            ? FileFault.ReadError
            : null;

        var cold = stores.Acceptor.AskAsync(
            [.. Enumerable.Range(0, 8).Select(static i => AcceptCall(KeyOf(i), B(3), "new"))], default);
        var later = stores.Acceptor.PrepareAsync(KeyOf(0), B(4));
        await Eventually.HoldsAsync(() => Task.FromResult(Volatile.Read(ref waiting) >= 8));
        var hot = await stores.Acceptor.AcceptAsync("hot", B(3), "second");
        var isEarly = cold.IsCompleted || later.IsCompleted;
        disk.SetResult();

        Assert.IsType<AcceptorReply.Accepted>(hot);
        Assert.False(isEarly);
        Assert.All(await cold, static reply => Assert.IsType<AcceptorReply.Accepted>(reply));
        Assert.Equal(B(3), Assert.IsType<AcceptorReply.Promised>(await later).AcceptedBallot);
    }

    [Fact]
    public async Task A_failed_prefetch_fails_no_request()
    {
        using var files = new FaultyFiles();
        await using var stores = await CreateAsync(Rows, files);
        files.Fail = static _ => IsReader ? FileFault.ReadError : null;

        var promise = Assert.IsType<AcceptorReply.Promised>(await stores.Acceptor.PrepareAsync(KeyOf(7), B(2)));

        Assert.Equal(Bytes(ValueOf(7)).ToArray(), promise.Value.ToArray());
    }

    [Fact]
    public async Task One_failed_page_does_not_end_a_continuous_backup()
    {
        using var files = new FaultyFiles();
        await using var stores = await CreateAsync(Rows);
        await stores.ReopenAsync(usual => usual with { IsCold = false, Files = files });
        var client = new RegisterClient(stores.Configuration, [stores.Acceptor], options: PatientOptions.Client);
        await using var cut = await Cut.TakeAsync(client, default);
        var (step, reads) = (new ChainStep(cut.Configuration, parent: []), 0);
        step.AddToBase(slot: 0, 0);
        files.Fail = _ => IsReader && Interlocked.Increment(ref reads) == 50 ? FileFault.ReadError : null;

        var pages = await new ChainPages(cut, step, pageSize: 300).ReadAllAsync(default).ToListAsync();

        Assert.InRange(reads, 51, int.MaxValue);
        Assert.Equal(Rows, pages.Sum(static page => page.Count));
    }

    [Fact]
    public async Task A_damaged_page_that_a_prefetch_meets_stops_the_store()
    {
        await using var stores = await CreateAsync(Rows);
        await stores.DamageAsync(77);

        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => stores.Acceptor.PrepareAsync(KeyOf(77), B(2)));

        Assert.Contains("fail their checksum", failure.Message);
    }

    [Fact]
    public async Task A_count_has_the_next_pages_of_the_keys_fetched_while_it_waits_for_one()
    {
        const int Many = 3000, HeldRead = 8;
        using var files = new FaultyFiles();
        using var fetched = new ManualResetEventSlim();
        await using var stores = await CreateAsync(Many, files);
        var store = await stores.OpenedAsync();
        var (counter, reads) = (await store.ScanAsync(static _ => Environment.CurrentManagedThreadId), 0);
        files.Fail = step =>
        {
            if (step.Kind == StepKind.Read && Environment.CurrentManagedThreadId != counter)
            {
                fetched.Set();
            }
            else if (step.Kind == StepKind.Read && ++reads == HeldRead)
            {
                fetched.Wait(TimeSpan.FromMinutes(1));
            }

            return null;
        };

        var counted = await Storage.RowCounter.CountAsync(store, All);

        Assert.Equal((Many, true), (counted.Count, fetched.IsSet));
    }

    [Fact]
    public async Task A_page_is_full_if_there_is_time_and_otherwise_ends_early()
    {
        await using var stores = await CreateAsync(Rows);
        var (store, rows, pages) = (await stores.OpenedAsync(), new List<ScannedRow>(), 0);

        var full = await stores.Acceptor.ScanAsync(All with { Limit = 700 }, default);
        for (var (request, isLast) = (All, false); !isLast; request = All with { After = rows[^1].Key }, pages++)
        {
            var page = await store.Scanner.ScanAsync(request, TimeSpan.Zero, default);
            rows.AddRange(page.Rows);
            isLast = page.Complete;
        }

        Assert.False(full.Complete);
        Assert.Equal(Enumerable.Range(0, 700).Select(ValueOf), full.Rows.Values());
        Assert.InRange(pages, 4, Rows);
        Assert.Equal(Enumerable.Range(0, Rows).Select(ValueOf), rows.Values());
    }

    [Fact]
    public async Task A_page_of_heads_ends_soon_after_it_has_read_4_MiB()
    {
        await using var stores = await CreateAsync(rows: 0);
        foreach (var number in Enumerable.Range(0, 12))
        {
            await stores.Acceptor.AcceptAsync(KeyOf(number), B(1), new string('a', 1 << 20));
        }

        var page = await stores.Acceptor.ScanAsync(All with { WithValues = false }, default);

        Assert.InRange(page.Rows.Count, 4, 7);
    }

    [Fact]
    public async Task A_cold_store_keeps_its_recent_rows_over_a_stop()
    {
        await using var stores = await CreateAsync(rows: 20);
        await stores.Acceptor.AcceptAsync(KeyOf(0), B(2), "in the table");
        await stores.Acceptor.AcceptAsync(KeyOf(0), B(3), "new");

        await stores.ReopenAsync();

        Assert.True((await stores.OpenedAsync()).Recent.TryFind(new(KeyOf(0)), out _));
        Assert.Equal("new", (await stores.Acceptor.ScanAsync(All, default)).Rows.Values().First());
    }
}
