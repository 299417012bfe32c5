using CasPaxos.Copies;
using CasPaxos.Registers.Copies;
using CasPaxos.Sqlite.Files;
using static CasPaxos.Sqlite.Tests.SlowDisks.ColdStores;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>An update of a cold row reads its page once (rules D5 and D6).</summary>
public sealed class ColdWriteTests
{
    private const int Rows = 1000;

    [Fact]
    public async Task Only_a_row_that_changes_again_waits_among_the_recent_ones()
    {
        await using var stores = await CreateAsync(rows: 20);
        var store = await stores.OpenedAsync();

        await stores.Acceptor.AcceptAsync(KeyOf(0), B(2), "once");
        await stores.Acceptor.AcceptAsync(KeyOf(1), B(2), "once");
        await stores.Acceptor.AcceptAsync(KeyOf(1), B(3), "twice");

        Assert.False(store.Recent.TryFind(new(KeyOf(0)), out _));
        Assert.True(store.Recent.TryFind(new(KeyOf(1)), out _));
        Assert.Equal(["once", "twice"], (await stores.Acceptor.ScanAsync(All, default)).Rows.Values().Take(2));
    }

    // A reader could see it in the table before the floor of an erasure in the same commit (rule 19).
    [Fact]
    public async Task A_bare_promise_waits_among_the_recent_rows()
    {
        await using var stores = await CreateAsync(rows: 0);

        await stores.Acceptor.PrepareAsync("new", B(Ballot.CounterAt(DateTimeOffset.UtcNow.AddHours(1))));

        Assert.True((await stores.OpenedAsync()).Recent.TryFind(new("new"), out _));
    }

    [Fact]
    public async Task Catching_up_looks_up_only_what_the_store_has_not_just_written()
    {
        await using var stores = await CreateAsync(rows: 20);
        await stores.Acceptor.AcceptAsync(KeyOf(0), B(2), "new");
        CopiedRow[] missed = [new(new(KeyOf(0)), B(3)), new(new(KeyOf(1)), B(2))];

        var left = await ((IFollowingStore)IJournalSource.Of(stores.Acceptor)!)
            .ExceptCommittedAsync(epoch: 1, [new(new(KeyOf(0)), B(2)), .. missed], default);

        Assert.Equal(missed, left);
        Assert.False((await stores.OpenedAsync()).Committed.Contains(epoch: 2, new(KeyOf(0)), B(2)));
    }

    [Fact]
    public async Task Values_do_not_push_the_keys_out_of_a_small_cache()
    {
        using var files = new FaultyFiles();
        await using var stores = await CreateAsync(3 * Rows, files);
        await stores.ReopenAsync(usual => usual with { IsCold = true, Files = files, CacheBytes = 1 << 20 });
        await stores.Acceptor.StatusAsync(default);
        var (random, reads) = (new Random(1), 0);
        files.Fail = step =>
        {
            Interlocked.Add(ref reads, step is { Kind: StepKind.Read, File: FileKind.Main } ? 1 : 0);
            return null;
        };

        for (var i = 0; i < Rows; i++)
        {
            await stores.Acceptor.ReadAsync(KeyOf(random.Next(3 * Rows)));
        }

        Assert.InRange(reads, Rows / 2, Rows);
    }

    [Fact]
    public async Task A_copy_leaves_none_of_its_pages_in_the_cache()
    {
        await using var stores = await CreateAsync(Rows);
        await stores.Acceptor.ScanAsync(All, default);

        await stores.Acceptor.CopyAsync(Path.Combine(stores.Folder, "copy.db"), default);

        using var session = (await stores.OpenedAsync()).OpenSession();
        Assert.Equal("ok", session.Connection.Ask("PRAGMA integrity_check"));
        Assert.Equal(Enumerable.Range(0, Rows).Select(ValueOf), session.Registers.Scan(All).Rows.Values());
    }
}
