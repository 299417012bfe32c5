#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using System.Buffers;
using System.Text;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Journaling;
using Orleans.Storage;

namespace CasPaxos.Orleans.Journals.Tests;

[Collection(nameof(JournalSilos))]
public sealed class JournalStorageTests(JournalSilos silos)
{
    private readonly string _id = JournalSilos.NewKey();

    [Fact]
    public async Task A_durable_dictionary_is_compacted_and_read_by_the_next_activation()
    {
        var shelf = silos.First.Client.GetGrain<IShelfGrain>(_id);
        for (var number = 0; number < 100; number++)
        {
            await shelf.PutAsync($"{number % 2}", $"value {number}");
        }

        var read = await silos.Second.Client.GetGrain<IShelfGrain>(_id).AllAsync();

        Assert.Equal(new() { ["0"] = "value 98", ["1"] = "value 99" }, read);
        var log = await new LogClient(silos.Registers).ListAsync("orleans/journals/s/Default/shelf/").SingleAsync();
        Assert.InRange(log.Bytes, 0, 1100);
    }

    [Fact]
    public async Task Appends_replacements_and_deletions_are_read_back_whatever_their_size()
    {
        var (storage, large) = (Open(), new string('x', 1_500_000));
        await AppendAsync(storage, "gone");

        await storage.ReplaceAsync(Bytes(large), default);
        await AppendAsync(storage, "a");
        await AppendAsync(storage, large);
        Assert.Equal($"{large}a{large}", await ReadAsync(storage));

        await storage.DeleteAsync(default);
        Assert.Null(await storage.GetMetadataAsync());
        await AppendAsync(storage, "new");
        Assert.Equal("new", await ReadAsync(Open()));
        Assert.NotNull((await storage.GetMetadataAsync())!.FormatKey);
    }

    [Fact]
    public async Task The_stored_format_stays_readable()
    {
        var writer = await new LogClient(silos.Registers).GetLog($"orleans/journals/s/Default/{_id}").TakeOverAsync();
        await writer.ReplaceAsync("json\0snapshot "u8.ToArray());
        await writer.AppendAsync(new LogBatch("json\0entry"u8.ToArray()));

        Assert.Equal("snapshot entry", await ReadAsync(Open()));
    }

    [Fact]
    public async Task Reading_does_not_create_a_journal_and_only_one_of_two_readers_can()
    {
        var (one, other) = (Open(), Open());
        Assert.Equal(("", ""), (await ReadAsync(one), await ReadAsync(other)));
        Assert.Null(await one.GetMetadataAsync());

        await AppendAsync(one, "a");

        await Assert.ThrowsAsync<InconsistentStateException>(() => AppendAsync(other, "b"));
        Assert.Equal("a", await ReadAsync(Open()));
    }

    [Fact]
    public async Task A_former_owner_can_change_nothing_after_the_next_has_read()
    {
        var former = Open();
        await AppendAsync(former, "a");

        Assert.Equal("a", await ReadAsync(Open()));

        await Assert.ThrowsAsync<InconsistentStateException>(() => AppendAsync(former, "b"));
        await Assert.ThrowsAsync<InconsistentStateException>(() => former.ReplaceAsync(Bytes("c"), default).AsTask());
        await Assert.ThrowsAsync<InconsistentStateException>(() => former.DeleteAsync(default).AsTask());
        Assert.Equal("a", await ReadAsync(Open()));
    }

    [Theory]
    [InlineData("append")]
    [InlineData("replace")]
    [InlineData("delete")]
    [InlineData("rewrite")]
    public async Task A_second_read_is_refused_after_a_change_by_another_writer_who_goes_on(string change)
    {
        var (former, next) = (Open(), Open());
        await AppendAsync(former, "a");
        await (change is "delete" or "rewrite" ? next.DeleteAsync(default) : default);
        await (change is "append" or "rewrite" ? next.AppendAsync(Bytes("b"), default) : default);
        await (change is "replace" ? next.ReplaceAsync(Bytes("b"), default) : default);

        await Assert.ThrowsAsync<InconsistentStateException>(() => ReadAsync(former));

        await Assert.ThrowsAsync<InconsistentStateException>(() => ReadAsync(former));
        await Assert.ThrowsAsync<InconsistentStateException>(() => former.ReplaceAsync(Bytes("a"), default).AsTask());
        await AppendAsync(next, "c");
        Assert.Equal(change switch { "append" => "abc", "delete" => "c", _ => "bc" }, await ReadAsync(Open()));
    }

    [Fact]
    public async Task A_second_read_works_after_changes_of_metadata_and_after_a_refused_write()
    {
        var storage = Open();
        await ReadAsync(storage);
        await Open().CreateIfNotExistsAsync(Pair("a", "1"));
        Assert.Equal("", await ReadAsync(storage));
        await AppendAsync(storage, "a");
        await Open().UpdateMetadataAsync(Pair("a", "2"));
        Assert.Equal("a", await ReadAsync(storage));

        await AppendAsync(Open(), "b");
        await Assert.ThrowsAsync<InconsistentStateException>(() => AppendAsync(storage, "lost"));

        Assert.Equal("ab", await ReadAsync(storage));
        await AppendAsync(storage, "c");
    }

    [Fact]
    public async Task A_shard_of_jobs_that_one_silo_opens_twice_goes_on_until_another_silo_opens_it()
    {
        var id = $"jobs/shards/{_id}";
        var (live, dropped) = (Open(id), Open(id));
        await AppendAsync(live, "a");
        await ReadAsync(dropped);

        await AppendAsync(live, "b");

        await Assert.ThrowsAsync<InconsistentStateException>(() => AppendAsync(dropped, "c"));
        var elsewhere = silos.Second.Services.GetRequiredService<IJournalStorageProvider>().CreateStorage(new(id));
        Assert.Equal("ab", await ReadAsync(elsewhere));
        await Assert.ThrowsAsync<InconsistentStateException>(() => AppendAsync(live, "d"));
    }

    [Fact]
    public async Task A_new_shard_of_jobs_is_hidden_from_the_scan_of_its_own_silo_until_it_has_a_job()
    {
        var shard = Open();
        var owner = silos.First.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress.ToParsableString();
        await shard.CreateIfNotExistsAsync(
            new Dictionary<string, string> { ["DurableJobsOwner"] = owner, ["DurableJobsClosed"] = "False" });
        Assert.Equal((0, 1), (await CountAsync(silos.First.Services), await CountAsync(silos.Second.Services)));

        await AppendAsync(shard, "job");

        Assert.Equal(1, await CountAsync(silos.First.Services));

        ValueTask<int> CountAsync(IServiceProvider silo) =>
            silo.GetRequiredService<IJournalStorageCatalog>().ListAsync(new() { Prefix = new(_id) }).CountAsync();
    }

    [Fact]
    public async Task Metadata_changes_by_its_ETag_and_neither_it_nor_appends_disturb_each_other()
    {
        var owner = Open();
        Assert.Null(await Open().UpdateMetadataAsync(Pair("owner", "nobody")));
        Assert.True(await Open().CreateIfNotExistsAsync(new Dictionary<string, string> { ["a"] = "1", ["b"] = "2" }));
        Assert.False(await Open().CreateIfNotExistsAsync(Pair("a", "late")));
        var created = (await Open().GetMetadataAsync())!;
        await AppendAsync(owner, "x");

        var changed = await Open().UpdateMetadataAsync(Pair("a", "3"), ["b"], created.ETag);
        await AppendAsync(owner, "y");
        await owner.ReplaceAsync(Bytes("z"), default);

        Assert.Null(await Open().UpdateMetadataAsync(Pair("a", "4"), expectedETag: created.ETag));
        Assert.Equal(changed!.ETag, (await Open().UpdateMetadataAsync(Pair("a", "3"), ["b"]))!.ETag);
        Assert.Equal(Pair("a", "3"), (await Open().GetMetadataAsync())!.Properties);
        await Assert.ThrowsAsync<ArgumentException>(() => Open().UpdateMetadataAsync(remove: ["$format"]).AsTask());
        await Assert.ThrowsAsync<ArgumentException>(() => Open().UpdateMetadataAsync(Pair("a", "5"), ["a"]).AsTask());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_append_without_an_answer_waits_and_is_applied_once(bool delivered)
    {
        var storage = Open(provider: "impatient");
        await AppendAsync(storage, "a");
        var broken = silos.Link.BreakAtNextWriteAsync(_id, delivered);

        var appending = AppendAsync(storage, "b");
        await broken;
        await Eventually.HoldsAsync(() => Task.FromResult(
            silos.Logged.Any(line => line.StartsWith("4870", StringComparison.Ordinal)) || appending.IsCompleted));
        silos.Link.Mend();
        await appending;

        Assert.Equal("ab", await ReadAsync(storage));
    }

    [Fact]
    public async Task The_catalog_lists_what_Orleans_own_catalog_lists()
    {
        var ours = silos.First.Services.GetRequiredService<IJournalStorageCatalog>();
        var theirs = new VolatileJournalStorageProvider();
        var tail = new string('b', 2000);
        JournalId[] ids =
        [
            .. new[] { "a", "a/1", "a/2", "ab", "b", $"{tail}1", $"{tail}2", "c", "ü", "\uFF5E", "😀" }
                .Select(name => new JournalId($"{_id}/{name}")),
        ];
        foreach (var id in ids)
        {
            await ((IJournalStorageProvider)ours).CreateStorage(id).CreateIfNotExistsAsync(Pair("id", id.Value));
            await theirs.CreateStorage(id).CreateIfNotExistsAsync(Pair("id", id.Value));
        }

        var other = Open($"{_id}/of another provider", "impatient");
        await Eventually.HoldsAsync(
            async () => await Record.ExceptionAsync(async () => await other.CreateIfNotExistsAsync()) is null);
        var random = new Random(1);
        for (var round = 0; round < 100; round++)
        {
            var prefix = random.Next(3) == 0 ? ids[random.Next(ids.Length)] : new JournalId(_id);
            var query = new JournalCatalogListOptions { Prefix = prefix, MinId = Any(), MaxId = Any() };
            query.IncludeMetadata = true;
            Assert.Equal(await ListAsync(theirs, query), await ListAsync(ours, query));
        }

        JournalId Any() => random.Next(3) == 0 ? default : ids[random.Next(ids.Length)];

        static async Task<string[]> ListAsync(IJournalStorageCatalog catalog, JournalCatalogListOptions query) =>
        [
            .. (await catalog.ListAsync(query).ToListAsync())
                .Select(entry => $"{entry.Id.Value} {entry.Metadata!.Properties.Single()}")
                .Order(StringComparer.Ordinal),
        ];
    }

    private static Dictionary<string, string> Pair(string name, string value) => new() { [name] = value };

    private static ReadOnlySequence<byte> Bytes(string text) => new(Encoding.UTF8.GetBytes(text));

    private static async Task AppendAsync(IJournalStorage storage, string text) =>
        await storage.AppendAsync(Bytes(text), default);

    private static async Task<string> ReadAsync(IJournalStorage storage)
    {
        var consumer = new WholeText();
        await storage.ReadAsync(consumer, default);
        return consumer.Text!;
    }

    private IJournalStorage Open(string? id = null, string provider = "Default") =>
        silos.First.Services.GetRequiredKeyedService<IJournalStorageProvider>(provider).CreateStorage(new(id ?? _id));

    private sealed class WholeText : IJournalStorageConsumer
    {
        public string? Text { get; private set; }

        public void Read(JournalBufferReader buffer, IJournalMetadata? metadata)
        {
            if (buffer.IsCompleted)
            {
                var bytes = new byte[buffer.Length];
                buffer.Read(bytes);
                Text = Encoding.UTF8.GetString(bytes);
            }
        }
    }
}
