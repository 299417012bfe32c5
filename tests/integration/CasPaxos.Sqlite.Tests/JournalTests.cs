using CasPaxos.Acceptors;
using CasPaxos.Copies;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using CasPaxos.Sqlite.Journal;
using CasPaxos.Sqlite.Storage;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>The journal names every change after a position, or says that it cannot (rule 43).</summary>
public sealed class JournalTests
{
    private static readonly int[] Sizes = [10, 10, 700, 20_000];

    [Theory]
    [InlineData(1, 500)]
    [InlineData(2, 20_000)]
    [InlineData(3, 4_000_000)]
    public async Task It_names_each_accept_install_and_erasure_through_stops_and_kills(int seed, int generationBytes)
    {
        await using var stores = await TestStores.CreateAsync(
            configure: options => options with { GenerationBytes = generationBytes }, inMemory: true);
        var random = new Random(seed);
        var since = new List<(long Position, Dictionary<string, Ballot> Changes)>();
        for (var step = 1; step <= 120; step++)
        {
            since.Add(((await JournalOf(stores).ReadChangesAsync(1, null, default)).Next, []));
            var (key, ballot) = ($"k{random.Next(25)}", B(step));
            ballot = await ChangeAsync(stores, key, ballot, random);
            since.ForEach(one => one.Changes[key] = ballot);
            if (step % 40 == 10)
            {
                await stores.ReopenAsync();
            }
            else if (step % 40 == 30)
            {
                await (await Image.TakeAsync(stores)).PutAsync();
                stores.Open();
            }

            var (position, expected) = since[random.Next(since.Count)];
            var named = await ReadAllAsync(stores, position);
            Assert.All(expected, change => Assert.Equal(change.Value, named[change.Key]));
        }
    }

    [Fact]
    public async Task Rows_of_a_load_and_of_a_copy_pass_the_recent_rows_and_survive_a_kill()
    {
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        var before = (await JournalOf(stores).ReadChangesAsync(1, null, default)).Next;
        var lowest = FirstLoad.LowestBallot;
        var ticket = await JournalOf(stores).BeginInstallAsync(default);

        await stores.Acceptor.AskAsync(
            [AcceptCall("loaded", lowest, "one"), AcceptCall("twice", lowest, "x")], default);
        await JournalOf(stores).InstallAsync(1, ticket, [new(new("copied"), B(5), Bytes("two"))], default);
        await stores.Acceptor.AcceptAsync("twice", B(6), "three");

        Assert.Equal(3, await CountAsync(stores, "register"));
        await (await Image.TakeAsync(stores)).PutAsync();
        stores.Open();
        var rows = (await stores.Acceptor.ScanAsync(new(1, "", null, 10), default)).Rows;
        Assert.Equal(["two", "one", "three"], rows.Select(row => System.Text.Encoding.UTF8.GetString(row.Value.Span)));
        Assert.Equal(
            new() { ["loaded"] = lowest, ["copied"] = B(5), ["twice"] = B(6) }, await ReadAllAsync(stores, before));
    }

    [Fact]
    public async Task A_slow_load_lets_its_entries_leave_the_recent_rows()
    {
        await using var stores = await TestStores.CreateAsync(
            configure: options => options with { GenerationBytes = 500 }, inMemory: true);
        await stores.Acceptor.AcceptAsync("ordinary", B(1), "v");

        for (var i = 0; i < 200; i++)
        {
            await stores.Acceptor.AcceptAsync($"loaded {i}", FirstLoad.LowestBallot, "v");
        }

        Assert.InRange(await CountAsync(stores, "recent"), 0, 50);
    }

    [Fact]
    public async Task A_trimmed_or_future_position_is_unknown_and_the_journal_stays_small()
    {
        await using var stores = await TestStores.CreateAsync(
            configure: options => options with { JournalBytesMin = 1 }, inMemory: true);
        var first = (await JournalOf(stores).ReadChangesAsync(1, null, default)).Next;

        for (var round = 1; round <= 40; round++)
        {
            await stores.Acceptor.AskAsync(
                [.. Enumerable.Range(0, 100).Select(i => AcceptCall($"key {i}", B(round), "v"))], default);
        }

        var trimmed = await JournalOf(stores).ReadChangesAsync(1, first, default);
        Assert.Null(trimmed.Changes);
        Assert.Empty((await JournalOf(stores).ReadChangesAsync(1, trimmed.Next, default)).Changes!);
        Assert.Null((await JournalOf(stores).ReadChangesAsync(1, trimmed.Next + 1, default)).Changes);
        Assert.InRange(await CountAsync(stores, "journal"), 1, 10);
        await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => JournalOf(stores).ReadChangesAsync(epoch: 2, trimmed.Next, default));
    }

    [Fact]
    public async Task The_keys_of_large_rows_leave_the_recent_ones()
    {
        await using var stores = await TestStores.CreateAsync(inMemory: true);

        for (var round = 1; round <= 30; round++)
        {
            await stores.Acceptor.AcceptAsync("large", B(round), new string('v', 20_000));
        }

        Assert.InRange(await CountAsync(stores, "recent"), 0, 3);
    }

    [Fact]
    public async Task An_install_is_durable_keeps_the_promise_and_brings_no_erased_register_back()
    {
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        var store = JournalOf(stores);
        await stores.Acceptor.PrepareAsync("promised", B(50));
        var ticket = await store.BeginInstallAsync(default);
        await stores.Acceptor.AcceptAsync("erased", B(7), Tombstone);
        await stores.Acceptor.EraseAsync("erased", B(7), version: 3);

        var count = await store.InstallAsync(
            1, ticket, [new(new("promised"), B(5), Bytes("copy")), new(new("erased"), B(5), Bytes("old"))], default);
        await (await Image.TakeAsync(stores)).PutAsync();
        stores.Open();

        Assert.Equal(1, count);
        AssertEqual(new AcceptorReply.Report(B(5), Bytes("copy")), await stores.Acceptor.ReadAsync("promised"));
        Assert.IsType<AcceptorReply.Refused>(await stores.Acceptor.AcceptAsync("promised", B(49), "late"));
        Assert.Empty(Assert.IsType<AcceptorReply.Report>(await stores.Acceptor.ReadAsync("erased")).Value.ToArray());
    }

    [Fact]
    public void A_block_returns_its_changes_and_damaged_bytes_never_throw()
    {
        var random = new Random(1);
        var refused = 0;
        for (var i = 0; i < 2_000; i++)
        {
            List<CopiedRow> changes =
            [
                .. Enumerable.Range(0, random.Next(1, 5)).Select(_ => new CopiedRow(
                    new(new string(random.GetItems<char>("a/é€\0", random.Next(1, 300)))), B(random.Next(100)))),
            ];
            var block = JournalBlock.Encode(changes).ToArray();

            Assert.Equal(changes, JournalBlock.Decode(block));
            Assert.Equal(block.Length, changes.Sum(change => JournalBlock.BytesOf(change.Key)));
            Assert.Null(JournalBlock.Decode(block.AsSpan(..^1)));
            block[random.Next(block.Length)] = (byte)random.Next(256);
            refused += JournalBlock.Decode(block) is null ? 1 : 0;
        }

        Assert.InRange(refused, 100, 1_999);
    }

    private static IFollowingStore JournalOf(TestStores stores) =>
        (IFollowingStore)((IJournalSource)stores.Acceptor).Journal;

    /// <returns>The ballot that the row has afterwards.</returns>
    private static async Task<Ballot> ChangeAsync(TestStores stores, string key, Ballot ballot, Random random)
    {
        var value = new string('v', Sizes[random.Next(Sizes.Length)]);
        switch (random.Next(5))
        {
            case 0:
                await stores.Acceptor.AcceptAsync(key, ballot, Tombstone);
                Assert.IsType<AcceptorReply.Erased>(await stores.Acceptor.EraseAsync(key, ballot, version: 3));
                return Ballot.Zero;
            case 1:
                var ticket = await JournalOf(stores).BeginInstallAsync(default);
                Assert.Equal(
                    1, await JournalOf(stores).InstallAsync(1, ticket, [new(new(key), ballot, Bytes(value))], default));
                return ballot;
            default:
                Assert.IsType<AcceptorReply.Accepted>(await stores.Acceptor.AcceptAsync(key, ballot, value));
                return ballot;
        }
    }

    private static async Task<Dictionary<string, Ballot>> ReadAllAsync(TestStores stores, long position)
    {
        var named = new Dictionary<string, Ballot>();
        for (var page = new JournalPage([], position, Left: 1); page.Left > 0;)
        {
            page = await JournalOf(stores).ReadChangesAsync(1, page.Next, default);
            page.Changes!.ToList().ForEach(change => named[change.Key.Text] = change.Accepted);
        }

        return named;
    }

    private static async Task<int> CountAsync(TestStores stores, string table) => int.Parse(
        await SharedStore.UseAsync(stores.Options[0], store => store.ReadAsync(
            session => session.Connection.Ask($"SELECT count(*) FROM {table}")!)),
        provider: null);
}
