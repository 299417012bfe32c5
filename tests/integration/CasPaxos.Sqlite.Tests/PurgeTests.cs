using System.Buffers.Binary;
using System.IO.Hashing;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Cuts;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Storage;
using CasPaxos.Testing;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>A store overwrites what is left of its deleted rows, and keeps all others (rule 53).</summary>
public sealed class PurgeTests
{
    private const string Secret = "SECRET";

    private static readonly int[] Sizes = [6, 60, 400, 600, 3_000, 5_000, 9_000, 30_000];

    private readonly SortedDictionary<string, string> _expected = new(StringComparer.Ordinal);
    private long _ballot;

    [Fact]
    public Task No_file_has_a_deleted_value_after_a_purge_under_load() => PurgeUnderLoadAsync(seed: 0);

    [Fact]
    [Trait("Category", "Slow")]
    public async Task So_it_is_with_many_seeds()
    {
        foreach (var seed in Enumerable.Range(1, 25))
        {
            _expected.Clear();
            await PurgeUnderLoadAsync(seed);
        }
    }

    [Fact]
    public async Task A_register_that_changes_all_the_time_does_not_keep_its_old_value_in_the_table()
    {
        await using var stores = await TestStores.CreateAsync(
            configure: options => options with { GenerationBytes = 1 << 20 }, inMemory: true);
        await WriteAsync(stores, [("hot", Secret)]);
        await stores.ReopenAsync();
        await WriteAsync(stores, [("hot", "new")]);

        for (var purge = PurgeAsync(stores); !purge.IsCompletedSuccessfully; Assert.Null(purge.Exception))
        {
            await WriteAsync(stores, [("hot", $"{_ballot}")]);
        }

        Assert.Empty(await FileSearch.FindAsync(stores.Folder, Secret));
    }

    [Fact]
    public async Task The_last_page_of_a_row_keeps_nothing_of_the_row_that_had_it_before()
    {
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        var keys = Enumerable.Range(0, 40).Select(static i => $"key/{i}").ToList();
        await WriteAsync(stores, keys.Select(static key => (key, string.Concat(Enumerable.Repeat(Secret, 3000)))));

        // SQLite leaves the last page partly empty only for about one length in ten.
        await WriteAsync(stores, keys.Select(static (key, i) => (key, new string('x', 8200 + (100 * i)))));
        await PurgeAsync(stores);

        Assert.Empty(await FileSearch.FindAsync(stores.Folder, Secret));
        await AssertWholeAsync(stores);
    }

    [Fact]
    public async Task A_pass_that_was_under_way_at_a_deletion_does_not_count_for_it_and_waits_for_a_backup()
    {
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        var (journal, snapshots) = (JournalOf(stores), ((ISnapshotSource)stores.Acceptor).Snapshots!);
        await WriteAsync(stores, [("key", Secret)]);
        var backup = await snapshots.OpenAsync(epoch: 1, default);
        await Eventually.ReachedAsync(
            () => journal.PurgeAsync(null, default), static state => state.Progress.Contains("backup"));

        await WriteAsync(stores, [("key", Tombstone)]);
        var waiting = await journal.PurgeAsync(null, default);
        await snapshots.DropAsync(backup, default);
        await Eventually.ReachedAsync(() => journal.PurgeAsync(waiting, default), static state => state.IsDone);

        Assert.False(waiting.IsDone);
        Assert.Empty(await FileSearch.FindAsync(stores.Folder, Secret));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task Pages_that_a_crash_tears_while_they_are_overwritten_come_back_from_the_log(int stepsBefore)
    {
        using var files = new FaultyFiles();
        await using var stores = await FillAsync(new Random(stepsBefore), stepPages: 200, files);
        var steps = 0;
        files.Fail = step => step switch
        {
            _ when step.File != FileKind.Main || !Environment.StackTrace.Contains("RestingFiles.Overwrite") => null,
            { Kind: StepKind.Write } when steps == stepsBefore => new FileFault(FileLayer.Ok, Part: 0.9),
            { Kind: StepKind.Sync } when steps++ == stepsBefore => FileFault.SyncError,
            _ => null,
        };

        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => PurgeAsync(stores));
        await (await Image.TakeAsync(stores)).PutAsync();
        StoreHealth.Forget(stores.Options[0].Path);
        stores.Open();

        Assert.Contains("restart", failure.Message, StringComparison.Ordinal);
        await PurgeAsync(stores);
        await AssertWholeAsync(stores);
        Assert.Empty(await FileSearch.FindAsync(stores.Folder, Secret));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_crash_before_any_sync_of_a_purge_loses_nothing()
    {
        using var files = new FaultyFiles();
        await using var stores = await FillAsync(new Random(1), stepPages: 128, files);
        var images = new List<string>();
        files.Fail = step =>
        {
            if (step.Kind == StepKind.Sync)
            {
                images.Add($"{stores.Folder}/image{images.Count}");
                OpenFiles.CopyFolder($"{stores.Folder}/slot0", images[^1]);
            }

            return null;
        };

        await PurgeAsync(stores);

        files.Fail = static _ => null;
        Assert.InRange(images.Count, 20, int.MaxValue);
        foreach (var image in images.ToList())
        {
            await stores.CloseAsync();
            Directory.Delete($"{stores.Folder}/slot0", recursive: true);
            Directory.Move(image, $"{stores.Folder}/slot0");
            stores.Open();
            await AssertWholeAsync(stores);
        }
    }

    [Fact]
    public async Task A_damaged_page_gets_no_new_checksum()
    {
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        await WriteAsync(stores, [("key", "a value that rots".PadLeft(20_000))]);
        await stores.CloseAsync();
        var bytes = await File.ReadAllBytesAsync(stores.Options[0].Path);
        bytes[bytes.AsSpan().IndexOf("a value that rots"u8)] ^= 1;
        await File.WriteAllBytesAsync(stores.Options[0].Path, bytes);
        stores.Open();

        var state = await EndPassAsync(stores);

        Assert.Contains("damaged, so the file cannot be purged", state.Damage, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_page_that_only_its_pointer_map_calls_free_is_not_erased()
    {
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        await WriteAsync(stores, [("key", "in use".PadLeft(10_000).PadRight(20_000))]);
        await PurgeAsync(stores); // Leaves one copy of the value.
        await stores.CloseAsync();
        var bytes = await File.ReadAllBytesAsync(stores.Options[0].Path);
        var number = (bytes.AsSpan().IndexOf("in use"u8) / LogFormat.PageBytes) + 1;
        CallFree(bytes.AsSpan(LogFormat.PageBytes, LogFormat.PageBytes), number);
        await File.WriteAllBytesAsync(stores.Options[0].Path, bytes);
        stores.Open();

        var state = await EndPassAsync(stores);

        Assert.Contains($"page {number} of its file is damaged", state.Damage, StringComparison.Ordinal);
        Assert.NotEmpty(await FileSearch.FindAsync(stores.Folder, "in use"));

        // The first pointer map is page 2. It has five bytes for each page from 3 on.
        static void CallFree(Span<byte> map, int number)
        {
            map[5 * (number - 3)] = 2;
            var checksum = XxHash3.HashToUInt64(map[..^CheckedFiles.ReservedBytes], LogFormat.OffsetOfPage(2));
            BinaryPrimitives.WriteUInt64LittleEndian(map[^CheckedFiles.ReservedBytes..], checksum);
        }
    }

    [Fact]
    public async Task A_purge_is_refused_on_a_nearly_full_disk_and_succeeds_when_there_is_room()
    {
        ServerFolder? disk = null;
        try
        {
            disk = await ServerFolder.CreateAsync(sizeLimit: 24 << 20, inMemory: false);
        }
        catch (NotSupportedException failure)
        {
            Assert.Skip(failure.Message);
        }

        await using var stores = await TestStores.CreateAsync(configure: options =>
            options with { Path = Path.Combine(disk!.Path, "registers.db"), LogBytesMax = 8 << 20 });
        try
        {
            await WriteAsync(stores, [("key", string.Concat(Enumerable.Repeat(Secret, 3000)))]);
            await WriteAsync(stores, [("key", "new")]);
            var ballast = Path.Combine(disk!.Path, "most");
            await File.WriteAllBytesAsync(ballast, new byte[StorePlace.FreeBytes(disk.Path) - (6 << 20)]);

            var refusal = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => PurgeAsync(stores));

            Assert.Contains("bytes left, but a purge needs", refusal.Message, StringComparison.Ordinal);
            await WriteAsync(stores, [("other", "the store still serves")]);
            File.Delete(ballast);
            await PurgeAsync(stores);
            await AssertWholeAsync(stores);
        }
        finally
        {
            await stores.CloseAsync();
            disk!.Remove();
        }
    }

    private static IJournaledStore JournalOf(TestStores stores) => ((IJournalSource)stores.Acceptor).Journal;

    internal static async Task PurgeAsync(TestStores stores) => Assert.Null((await EndPassAsync(stores)).Damage);

    private static async Task<PurgeState> EndPassAsync(TestStores stores)
    {
        var state = await JournalOf(stores).PurgeAsync(null, default);
        while (!state.IsDone)
        {
            await Task.Delay(10);
            state = await JournalOf(stores).PurgeAsync(state, default);
        }

        return state;
    }

    private static string ValueOf(Random random, string word) => string.Concat(
        Enumerable.Repeat(word, 1 + (random.GetItems(Sizes, 1)[0] * random.Next(80, 120) / 100 / word.Length)));

    private async Task PurgeUnderLoadAsync(int seed)
    {
        var random = new Random(seed);
        await using var stores = await FillAsync(random, stepPages: 32, isCold: seed % 2 == 1);
        Assert.Equal(2, (await FileSearch.FindAsync(stores.Folder, Secret)).Length);

        for (var purge = PurgeAsync(stores); !purge.IsCompletedSuccessfully; Assert.Null(purge.Exception))
        {
            await ChangeSomeAsync();
            await stores.Acceptor.ReadAsync($"key/{random.Next(600)}");
        }

        Assert.Empty(await FileSearch.FindAsync(stores.Folder, Secret));
        for (var i = 0; i < 30; i++)
        {
            await ChangeSomeAsync(); // Nothing may come back from a cache.
        }

        await (await Image.TakeAsync(stores)).PutAsync();
        Assert.Empty(await FileSearch.FindAsync(stores.Folder, Secret));
        stores.Open();
        await AssertWholeAsync(stores);

        async Task ChangeSomeAsync()
        {
            await WriteAsync(
                stores, Enumerable.Range(0, 4).Select(_ => ($"key/{random.Next(700)}", ValueOf(random, "later!"))));
            await SharedStore.UseAsync(stores.Options[0], static store => store.WriteAsync(static step =>
            {
                step.Connection.Execute("PRAGMA incremental_vacuum(1)"); // Moves a page, as a shrinking file does.
                return true;
            }));
        }
    }

    /// <summary>Writes secrets between other rows, and then replaces, deletes or erases each of them.</summary>
    private async Task<TestStores> FillAsync(
        Random random, uint stepPages, FaultyFiles? files = null, bool isCold = false)
    {
        var stores = await TestStores.CreateAsync(
            configure: options => options with { GenerationBytes = 64 << 10, Files = files, IsCold = isCold },
            inMemory: true);
        var keys = Enumerable.Range(0, 600).Select(static i => $"key/{i}").ToArray();
        random.Shuffle(keys);
        await WriteAsync(stores, keys.Select((key, i) => (key, ValueOf(random, i % 2 == 0 ? Secret : "public"))));
        await stores.ReopenAsync();
        await WriteAsync(stores, keys[..100].Select(key => (key, ValueOf(random, Secret))));
        var secrets = _expected.Where(static row => row.Value.Contains(Secret)).Select(static row => row.Key).ToList();
        await WriteAsync(
            stores, secrets.Skip(50).Select(key => (key, random.Next(2) == 0 ? Tombstone : ValueOf(random, "new"))));
        foreach (var key in secrets.Take(50))
        {
            await WriteAsync(stores, [(key, Tombstone)]);
            Assert.IsType<AcceptorReply.Erased>(await stores.Acceptor.EraseAsync(key, B(_ballot)));
            _expected.Remove(key);
        }

        await SharedStore.UseAsync(stores.Options[0], store => Task.FromResult(store.Purger.StepPages = stepPages));
        return stores;
    }

    private async Task WriteAsync(TestStores stores, IEnumerable<(string Key, string Value)> rows)
    {
        foreach (var batch in rows.Chunk(20))
        {
            var replies = await stores.Acceptor.AskAsync(
                [.. batch.Select(row => AcceptCall(row.Key, B(++_ballot), _expected[row.Key] = row.Value))], default);
            Assert.All(replies, static reply => Assert.IsType<AcceptorReply.Accepted>(reply));
        }
    }

    private async Task AssertWholeAsync(TestStores stores)
    {
        var (rows, request) = (new List<ScannedRow>(), new ScanRequest(1, "", null, 10_000) { WithValues = true });
        for (var isComplete = false; !isComplete; request = request with { After = rows[^1].Key })
        {
            var page = await stores.Acceptor.ScanAsync(request, default);
            rows.AddRange(page.Rows);
            isComplete = page.Complete;
        }

        Assert.Equal(
            _expected.Select(static row => (row.Key, row.Value)),
            rows.Select(static row => (row.Key.Text, System.Text.Encoding.UTF8.GetString(row.Value.Span))));
        Assert.Equal("ok", await SharedStore.UseAsync(
            stores.Options[0],
            static store => store.ScanAsync(session => session.Connection.Ask("PRAGMA integrity_check"))));
    }
}
