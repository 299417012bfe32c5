using System.Text;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Storage;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>A salvage gets all that is intact in a node's store, and says what may be missing.</summary>
public sealed class SalvageTests(KilledStore killed) : IClassFixture<KilledStore>, IDisposable
{
    private const int Page = 4096;
    private const int Frame = 4120;
    private const byte FreePage = 2; // In a pointer map.

    private readonly string _folder = TestStores.NewFolder(inMemory: true);
    private byte[] _file = [.. killed.Image[""]];
    private byte[] _log = [.. killed.Image["-wal"]];
    private byte[] _note = killed.Image[".lock"];

    private string StoreFile => Path.Combine(_folder, "registers.db");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task An_intact_store_gives_exactly_its_registers_and_no_erased_ones()
    {
        var (found, salvage) = await SalvageAsync();

        Assert.Equal(killed.Values, found);
        Assert.Empty(salvage.Damage);
        Assert.Equal(killed.ClusterId, salvage.Describe("", default).ClusterId);
    }

    [Fact]
    public async Task A_commit_that_a_crash_has_torn_is_no_damage()
    {
        _log = [.. _log, .. _log[^Frame..^100]];

        var (found, salvage) = await SalvageAsync();

        Assert.Equal(killed.Values, found);
        Assert.Empty(salvage.Damage);
    }

    [Theory]
    [InlineData("a frame", 0)]
    [InlineData("a frame, without a note", 0)]
    [InlineData("the checksum of a frame", 0)]
    [InlineData("several frames", 0)]
    [InlineData("the last frame", 1)]
    [InlineData("the log's header", 0)]
    [InlineData("the log's first sectors", 0)]
    [InlineData("the log's end", 3)]
    [InlineData("the file's header", 0)]
    [InlineData("a pointer map", 0)]
    [InlineData("the inner pages", 40)]
    [InlineData("a row", 1)]
    [InlineData("the header of a leaf", 0)]
    [InlineData("a leaf", 40)]
    [InlineData("the file's end", 40)]
    public async Task Damage_costs_only_the_registers_that_it_has_hit_and_is_reported(string what, int lostMax)
    {
        Damage(what);

        var (found, salvage) = await SalvageAsync();

        Assert.InRange(killed.Values.Count(one => found.GetValueOrDefault(one.Key) != one.Value), 0, lostMax);
        Assert.StartsWith(StoreFile, salvage.Damage[0], StringComparison.Ordinal);
        AssertAllWereWritten(found);
    }

    [Fact]
    public async Task Without_its_log_a_store_gives_the_registers_in_its_file()
    {
        _log = [];

        var (found, salvage) = await SalvageAsync();

        Assert.All(killed.Values.Keys.Where(key => key.StartsWith("old/", StringComparison.Ordinal)), key =>
            Assert.True(found.ContainsKey(key), key));
        Assert.Contains("lack their latest changes", Assert.Single(salvage.Damage), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_its_file_a_store_gives_the_registers_in_its_log_and_has_no_cluster()
    {
        _file = [];

        var (found, salvage) = await SalvageAsync();

        Assert.All(killed.Values.Where(one => one.Key.StartsWith("new/", StringComparison.Ordinal)), one =>
            Assert.Equal(one.Value, found[one.Key]));
        Assert.Contains("its identity is lost", salvage.Damage[^1], StringComparison.Ordinal);
        Assert.Equal(Guid.Empty, salvage.Describe("", default).ClusterId);
    }

    [Fact]
    public async Task A_register_whose_latest_value_is_damaged_gets_an_earlier_one_and_is_named()
    {
        _log[_log.AsSpan().LastIndexOf(Encoding.UTF8.GetBytes(killed.Values[KilledStore.Last]))] ^= 1;

        var (found, salvage) = await SalvageAsync();

        Assert.Equal(KilledStore.ValueOf(KilledStore.Last, round: 0), found[KilledStore.Last]);
        Assert.EndsWith($"earlier ones: {KilledStore.Last}.", salvage.Damage[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_large_row_that_has_replaced_a_recent_one_or_a_recent_deletion_is_the_result()
    {
        await using var stores = await TestStores.CreateAsync(
            configure: options => options with { GenerationBytes = 1 << 22 }, inMemory: true);
        await stores.Acceptor.AskAsync([AcceptCall("a", B(1), "small"), AcceptCall("b", B(1), Tombstone)], default);
        await stores.Acceptor.EraseAsync("b", B(1));
        await (await Image.TakeAsync(stores)).PutAsync();
        stores.Open(); // The rows are of the old generation now.
        var large = new string('v', 9_000);
        await stores.Acceptor.AskAsync([AcceptCall("a", B(2), large), AcceptCall("b", B(2), large)], default);
        await (await Image.TakeAsync(stores)).PutAsync();

        await using var store = await SurvivingFile.OpenAsync(stores.Options[0].Path);

        var page = await store.ScanAsync(new(1, "", null, 10) { WithValues = true }, default);
        Assert.Equal([9_000, 9_000], page.Rows.Select(row => row.Value.Length));
    }

    [Fact]
    public async Task A_damaged_store_and_an_intact_one_give_all_registers()
    {
        await using var intact = await OpenAsync();
        Array.Clear(_file, 0, _file.Length / 2);
        await using var damaged = await OpenAsync();

        Assert.Equal(killed.Values, await ReadAsync(new Salvage([damaged, intact])));
    }

    [Fact]
    public async Task A_file_that_is_no_store_is_refused()
    {
        (_file, _log, _note) = (Encoding.UTF8.GetBytes(new string('x', 50_000)), [], []);

        var refusal = await Assert.ThrowsAsync<ClusterException>(SalvageAsync);

        Assert.Contains("No register is left", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_file_of_another_store_is_not_mixed_with_the_log()
    {
        await using var other = await TestStores.CreateAsync();
        await other.Acceptor.StatusAsync(default);
        await SharedStore.UseAsync(other.Options[0], store => store.WriteAsync(transaction =>
        {
            transaction.Write(transaction.Identity with { Complete = false }, putBack: null);
            return true;
        }));
        var image = await Image.TakeAsync(other);
        (_log, _note) = (image["-wal"], image[".lock"]);

        var refusal = await Assert.ThrowsAsync<ClusterException>(SalvageAsync);

        Assert.Contains("belong to different stores", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Random_damage_never_gives_a_value_that_was_not_written_and_no_loss_is_silent()
    {
        for (var seed = 0; seed < 40; seed++)
        {
            var random = new Random(seed);
            (_file, _log) = ([.. killed.Image[""]], [.. killed.Image["-wal"]]);
            for (var hits = random.Next(1, 20); hits > 0; hits--)
            {
                var bytes = random.Next(2) == 0 ? _file : _log;
                var length = random.Next(1, 1 << random.Next(1, 14));
                random.NextBytes(bytes.AsSpan(random.Next(bytes.Length - length), length));
            }

            var (found, salvage) = await SalvageAsync();

            AssertAllWereWritten(found);
            Assert.True(found.Count > killed.Values.Count / 2, $"seed {seed}: {found.Count}");
            Assert.True(salvage.Damage.Count > 0 || found.SequenceEqual(killed.Values), $"seed {seed}");
        }
    }

    private static void AssertAllWereWritten(SortedDictionary<string, string> found) => Assert.All(found, one =>
        Assert.Contains(one.Value, (string[])[KilledStore.ValueOf(one.Key, 0), KilledStore.ValueOf(one.Key, 1)]));

    private static async Task<SortedDictionary<string, string>> ReadAsync(Salvage salvage)
    {
        var found = new SortedDictionary<string, string>(StringComparer.Ordinal);
        await foreach (var line in salvage.ReadAsync("", null, new Pace(TimeProvider.System)).SelectMany(page => page))
        {
            if (line.Value is { } value)
            {
                found.Add(line.Key!, Encoding.UTF8.GetString(value.Span));
            }
        }

        return found;
    }

    private void Damage(string what)
    {
        var frame = _log.Length - (10 * Frame);
        var row = _file.AsSpan().IndexOf(Encoding.UTF8.GetBytes(killed.Values["old/0101"]));
        var leaf = row / Page * Page;
        Action damage = what switch
        {
            "a frame" => () => _log[frame + 1000]++,
            "a frame, without a note" => () => (_log[frame + 1000], _note) = ((byte)~_log[frame + 1000], []),
            "the checksum of a frame" => () => _log[frame + 17]++,
            "several frames" => () => Array.Clear(_log, frame, 2 * Frame),
            "the last frame" => () => _log[^100]++,
            "the log's header" => () => _log[18]++,
            "the log's first sectors" => () => Array.Clear(_log, 0, 1024),
            "the log's end" => () => _log = _log[..^(Frame + 100)],
            "the file's header" => () => (_file[0], _log[32 + 24]) = (0, 1),
            "a pointer map" => () => new Random(1).NextBytes(LastVersionOf(page: 2)),
            "the inner pages" => () => LastVersionOf(page: 3).Clear(),
            "a row" => () => _file[row]++,
            "the header of a leaf" => () => Array.Clear(_file, leaf, 64),
            "a leaf" => () => Array.Clear(_file, leaf, Page),
            "the file's end" => () => _file = _file[..((LastPageOnlyInFile() - 1) * Page)],
            _ => throw new ArgumentException(what),
        };
        damage();
    }

    /// <summary>The last pages may be free, or be in the log too. Their loss would be no damage.</summary>
    private int LastPageOnlyInFile() => Enumerable.Range(3, (_file.Length / Page) - 2).Last(page =>
        LastVersionOf(page).Overlaps(_file) && LastVersionOf(page: 2)[5 * (page - 3)] != FreePage);

    private Span<byte> LastVersionOf(int page)
    {
        for (var frame = _log.Length - Frame; frame > 0; frame -= Frame)
        {
            if (System.Buffers.Binary.BinaryPrimitives.ReadInt32BigEndian(_log.AsSpan(frame)) == page)
            {
                return _log.AsSpan(frame + 24, Page);
            }
        }

        return _file.AsSpan((page - 1) * Page, Page);
    }

    /// <summary>Writes the files and opens them. They must stay as they are.</summary>
    private async Task<SurvivingFile> OpenAsync()
    {
        (string Path, byte[] Bytes)[] files =
            [(StoreFile, _file), ($"{StoreFile}-wal", _log), ($"{StoreFile}.lock", _note)];
        Array.ForEach(files, file => File.WriteAllBytes(file.Path, file.Bytes));
        var store = await SurvivingFile.OpenAsync(StoreFile);
        Assert.All(files, file => Assert.True(File.ReadAllBytes(file.Path).AsSpan().SequenceEqual(file.Bytes)));
        Assert.Equal(files.Length, Directory.GetFileSystemEntries(_folder).Length);
        return store;
    }

    private async Task<(SortedDictionary<string, string> Found, Salvage Salvage)> SalvageAsync()
    {
        await using var store = await OpenAsync();
        var salvage = new Salvage([store]);
        return (await ReadAsync(salvage), salvage);
    }
}
