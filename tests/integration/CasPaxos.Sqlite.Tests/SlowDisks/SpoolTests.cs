using CasPaxos.Acceptors;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Reading;
using CasPaxos.Sqlite.Salvaging;
using CasPaxos.Testing;
using static CasPaxos.Sqlite.Tests.SlowDisks.ColdStores;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>A long scan of a slow disk takes its rows from copies that were read in the order of the file.</summary>
public sealed class SpoolTests
{
    private const long Gibibyte = 1L << 30;
    private const int Memory = 64 << 20;

    [Fact]
    public async Task A_scan_reads_few_pages_shows_later_changes_and_leaves_no_copy_after_a_purge()
    {
        const int Rows = 3000;
        using var files = new FaultyFiles();
        await using var stores = await CreateAsync(Rows, files);
        await stores.ReopenAsync(usual => usual with { IsCold = true, Files = files, CacheBytes = 1 << 20 });
        var (store, reads) = (await stores.OpenedAsync(), 0);
        files.Fail = step =>
        {
            Interlocked.Add(ref reads, step.Kind == StepKind.Read ? 1 : 0);
            return null;
        };
        var (request, direct) = (All with { Limit = 500 }, new string('a', 9000));

        store.Spooler.NoteMisses(All, misses: Rows);
        await Eventually.HoldsAsync(async () =>
            await stores.Acceptor.ScanAsync(request, default) is { Complete: false } && store.Spooler.IsReady);
        await stores.Acceptor.AcceptAsync(KeyOf(0), B(2), direct);
        reads = 0;
        var page = await stores.Acceptor.ScanAsync(request, default);

        Assert.InRange(reads, 1, 200);
        Assert.Equal(Enumerable.Range(1, 499).Select(ValueOf).Prepend(direct), page.Rows.Values());
        Assert.Equal(OperatingSystem.IsWindows() ? 1 : 0, CountScratchFiles()); // Elsewhere, it has no name.
        await PurgeTests.PurgeAsync(stores);
        Assert.Equal((false, 0), (store.Spooler.IsReady, CountScratchFiles()));

        int CountScratchFiles() => Directory.GetFiles(stores.Folder, "*scratch*", SearchOption.AllDirectories).Length;
    }

    [Fact]
    public async Task A_scan_of_the_whole_store_has_all_rows_although_it_waits_for_its_spool()
    {
        const int Rows = 3000;
        await using var stores = await CreateAsync(Rows);
        (await stores.OpenedAsync()).Spooler.NoteMisses(All, misses: 500);
        var pages = new List<Registers.Acceptors.ScanPage>();

        while (pages is not [.., { Complete: true }])
        {
            var after = pages.LastOrDefault()?.Rows[^1].Key;
            pages.Add(await stores.Acceptor.ScanAsync(All with { After = after }, default));
        }

        Assert.InRange(pages[0].Rows.Count, 1, 16);
        Assert.Equal(Enumerable.Range(0, Rows).Select(ValueOf), pages.SelectMany(static page => page.Rows).Values());
    }

    [Theory]
    [InlineData("key/", null)]
    [InlineData("", "key/0100")]
    public async Task A_scan_of_the_whole_store_ends_a_spool_that_lacks_its_keys(string prefix, string? after)
    {
        await using var stores = await CreateAsync(rows: 3000);
        var spooler = (await stores.OpenedAsync()).Spooler;
        var narrow = All with { Prefix = prefix, After = after is null ? null : new RegisterKey(after), Limit = 100 };
        spooler.NoteMisses(narrow, misses: 3000);
        await Eventually.HoldsAsync(async () =>
            await stores.Acceptor.ScanAsync(narrow, default) is { Complete: false } && spooler.IsReady);

        spooler.NoteMisses(All, misses: 1);

        // It would also end by itself, but not while it serves a few rows now and then.
        List<RegisterKey> keys = [new(KeyOf(200)), .. Enumerable.Repeat(new RegisterKey("none"), 30)];
        await Eventually.HoldsAsync(async () => await spooler.ReadAsync(narrow, keys, TimeSpan.FromSeconds(1)) is null);
    }

    [Fact]
    public async Task A_damaged_page_that_a_spool_meets_stops_the_store()
    {
        await using var stores = await CreateAsync(rows: 3000);
        await stores.DamageAsync(77);
        using var spool = new Spool(await stores.OpenedAsync(), Memory);

        await Assert.ThrowsAsync<Storage.StoreException>(() => spool.FillAsync(All, awaitTurn: static () => { }));
        var failure = await Assert.ThrowsAsync<Registers.Acceptors.AcceptorUnavailableException>(
            () => stores.Acceptor.ScanAsync(All, default));

        Assert.Contains("fail their checksum", failure.Message);
    }

    [Fact]
    public void A_damaged_block_gives_no_rows()
    {
        var stream = Registers.Maintenance.ScratchFile.CreateBeside(Path.Combine(Path.GetTempPath(), "store"));
        using var file = new SpoolFile(stream, new SpoolPlan(All, [new("a")], BucketBytesMax: 1 << 20));
        file.Add(new("a"), id: 1, new AcceptorRow(B(2), B(1), Bytes("first")));
        file.Add(new("b"), id: 2, new AcceptorRow(B(2), B(1), Bytes("second")));
        file.Finish();

        RandomAccess.Write(stream.SafeFileHandle, "x"u8, fileOffset: 62);

        Assert.Empty(file.Read(0));
        Assert.Equal("second"u8.ToArray(), file.Read(1)[new("b")].Row.Value.ToArray());
    }

    [Fact]
    public void Any_bytes_can_be_searched_for_ids()
    {
        var (random, page) = (new Random(1), new byte[LogFormat.PageBytes]);
        for (var i = 0; i < 500; i++)
        {
            var ids = new List<long>();
            random.NextBytes(page);
            (page[0], page[3]) = (13, (byte)(i % 16));

            PageRow.FindIds(page, ids);

            Assert.Equal(Math.Min((page[3] << 8) + page[4], 2040), ids.Count);
        }
    }

    [Theory]
    [InlineData(1, 100, 1.0)]
    [InlineData(4, 1, 0.25)]
    [InlineData(64, 100, 0.25)]
    public void A_plan_covers_what_fits_onto_the_disk_and_into_memory(int fileGibibytes, int room, double share)
    {
        var sample = Sample(bytes: 1000);

        var plan = SpoolPlan.Make(All, sample, long.MaxValue, fileGibibytes * Gibibyte, Memory, room * Gibibyte)!;

        Assert.Equal(share, sample.Average(row => plan.BucketOf(row.Key) is null ? 0 : 1), tolerance: 0.01);
        Assert.InRange(plan.Buckets, 100, Memory / SpoolPlan.BlockBytes);
    }

    [Theory]
    [InlineData("key/00", 1000, 100)]
    [InlineData("", 30_000, 100)]
    [InlineData("", 1000, 0)]
    public void Few_keys_huge_values_and_a_full_disk_get_no_spool(string prefix, int bytes, int room) => Assert.Null(
        SpoolPlan.Make(All with { Prefix = prefix }, Sample(bytes), long.MaxValue, Gibibyte, Memory, room * Gibibyte));

    private static List<(RegisterKey Key, int Bytes)> Sample(int bytes) =>
        [.. Enumerable.Range(0, 10_000).Select(i => (new RegisterKey(KeyOf(i)), bytes))];
}
