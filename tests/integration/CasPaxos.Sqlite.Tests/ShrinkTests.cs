using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Journal;
using CasPaxos.Sqlite.Storage;
using CasPaxos.Testing;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>A file gives its room back after nine of ten registers were deleted.</summary>
public sealed class ShrinkTests
{
    private const int DataBytes = 24 * 1024 * 1024;

    /// <summary>The rows that stay, with their overhead, and the 8 MiB that a store does not give back.</summary>
    private const int ShrunkBytesMax = (DataBytes / 5) + (8 * 1024 * 1024);

    [Fact]
    public Task A_file_shrinks_while_it_serves_and_keeps_its_rows() =>
        AssertShrinksAsync(valueBytes: 100_000, isMigrated: false, erases: false);

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(400, false)]
    [InlineData(3_000, true)]
    public Task So_does_a_file_of_small_rows_and_a_migrated_one_after_an_erasure(int valueBytes, bool isMigrated) =>
        AssertShrinksAsync(valueBytes, isMigrated, erases: true);

    private static async Task AssertShrinksAsync(int valueBytes, bool isMigrated, bool erases)
    {
        await using var stores = await FillAsync(valueBytes, isMigrated);
        var before = await DeleteMostAsync(stores, valueBytes, erases);

        var writes = 0;
        for (var shrinking = ShrinkAsync(stores); !shrinking.IsCompletedSuccessfully; await Task.Delay(5))
        {
            Assert.Null(shrinking.Exception);
            Assert.IsType<AcceptorReply.Accepted>(await stores.Acceptor.AcceptAsync($"new/{writes++}", B(3), "v"));
        }

        await (await Image.TakeAsync(stores)).PutAsync();
        await using (var salvaged = await SurvivingFile.OpenAsync(stores.Options[0].Path))
        {
            Assert.Equal((before.Count + writes, 0), (salvaged.RowsEstimate, salvaged.Damage.Count));
        }

        stores.Open();
        Assert.Equal(before, (await RowsAsync(stores)).Take(before.Count));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_file_shrinks_when_a_fifth_of_the_rows_is_erased_although_no_page_becomes_empty()
    {
        const int Rows = DataBytes / 1_000;
        await using var stores = await FillAsync(valueBytes: 1_000);
        var full = SizeOf(stores);
        await WriteAsync(stores, Rows, i => i % 9 is 0 or 4 ? AcceptCall($"key/{i}", B(2), Tombstone) : null);
        await WriteAsync(stores, Rows, i => i % 9 is 0 or 4 ? EraseCall($"key/{i}", B(2)) : null);
        var before = await RowsAsync(stores);

        await ShrinkAsync(stores, bytesMax: full * 85 / 100);

        await stores.ReopenAsync();
        Assert.Equal(before, await RowsAsync(stores));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_quiet_store_shrinks_by_itself()
    {
        await using var stores = await FillAsync(valueBytes: 20_000);

        await DeleteMostAsync(stores, valueBytes: 20_000);

        await Eventually.ReachedAsync(() => Task.FromResult(SizeOf(stores)), static size => size < ShrunkBytesMax);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_crash_before_any_sync_or_cut_of_a_shrinking_file_loses_nothing()
    {
        using var files = new FaultyFiles();
        await using var stores = await FillAsync(valueBytes: 100_000, files: files);
        var (before, images, cuts) = (await DeleteMostAsync(stores, 100_000), new List<string>(), 0);
        files.Fail = step =>
        {
            cuts += step is { Kind: StepKind.Truncate, File: FileKind.Main } ? 1 : 0;
            if (step is { Kind: StepKind.Truncate or StepKind.Sync, File: FileKind.Main })
            {
                images.Add($"{stores.Folder}/image{images.Count}");
                OpenFiles.CopyFolder($"{stores.Folder}/slot0", images[^1]);
            }

            return null;
        };

        await ShrinkAsync(stores);

        files.Fail = static _ => null;
        Assert.NotEqual(0, cuts);
        foreach (var image in images.ToList())
        {
            await stores.CloseAsync();
            Directory.Delete($"{stores.Folder}/slot0", recursive: true);
            Directory.Move(image, $"{stores.Folder}/slot0");
            stores.Open();
            Assert.Equal(before, await RowsAsync(stores));
        }
    }

    private static long SizeOf(TestStores stores) => new FileInfo(stores.Options[0].Path).Length;

    private static Task<long> ShrinkAsync(TestStores stores, long bytesMax = ShrunkBytesMax) => Eventually.ReachedAsync(
        () => SharedStore.UseAsync(stores.Options[0], async store =>
        {
            await store.Shrinker.LookAsync();
            return SizeOf(stores);
        }),
        size => size < bytesMax);

    private static async Task<TestStores> FillAsync(int valueBytes, bool isMigrated = false, FaultyFiles? files = null)
    {
        var stores = await TestStores.CreateAsync(
            configure: options => options with { GenerationBytes = 4 << 20, Files = files }, inMemory: true);
        await WriteAsync(
            stores, DataBytes / valueBytes, i => AcceptCall($"key/{i}", B(1), $"{i}".PadRight(valueBytes)));
        await stores.ReopenAsync();
        if (isMigrated)
        {
            await SharedStore.UseAsync(stores.Options[0], store => store.WriteAsync(transaction =>
            {
                transaction.Connection.Execute($"""
                    {LargeTable.Dissolution} {JournalTable.Removal} ALTER TABLE floors DROP ceiling;
                    UPDATE identity SET format_version = 4; PRAGMA incremental_vacuum
                    """);
                return true;
            }));
            await (await Image.TakeAsync(stores)).PutAsync();
            stores.Open();
        }

        return stores;
    }

    /// <returns>The rows afterwards.</returns>
    private static async Task<List<string>> DeleteMostAsync(TestStores stores, int valueBytes, bool erases = false)
    {
        Assert.True(SizeOf(stores) > DataBytes * 0.9);
        await WriteAsync(
            stores, DataBytes / valueBytes, i => i % 10 == 0 ? null : AcceptCall($"key/{i}", B(2), Tombstone));
        await WriteAsync(
            stores, DataBytes / valueBytes, i => i % 10 == 0 || !erases ? null : EraseCall($"key/{i}", B(2)));
        return await RowsAsync(stores);
    }

    private static async Task WriteAsync(TestStores stores, int count, Func<int, AcceptorCall?> call)
    {
        foreach (var batch in Enumerable.Range(0, count).Select(call).OfType<AcceptorCall>().Chunk(200))
        {
            Assert.All(
                await stores.Acceptor.AskAsync(batch, default),
                static reply => Assert.True(reply is AcceptorReply.Accepted or AcceptorReply.Erased, $"{reply}"));
        }
    }

    private static async Task<List<string>> RowsAsync(TestStores stores)
    {
        var (rows, request) = (new List<string>(), new ScanRequest(1, "", null, 10_000) { WithValues = true });
        for (var isComplete = false; !isComplete;)
        {
            var page = await stores.Acceptor.ScanAsync(request, default);
            rows.AddRange(page.Rows.Select(static row =>
                $"{row.Key} {row.AcceptedBallot} {System.IO.Hashing.XxHash3.HashToUInt64(row.Value.Span)}"));
            (isComplete, request) = (page.Complete, request with { After = page.Complete ? null : page.Rows[^1].Key });
        }

        return rows;
    }
}
