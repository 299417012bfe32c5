using CasPaxos.Acceptors;
using CasPaxos.Registers;
using CasPaxos.Sqlite.Storage;
using CasPaxos.Testing;
using static CasPaxos.Sqlite.Tests.SlowDisks.ColdStores;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>The regular sweep finds the tombstones of a cold store without reading its values (rule D4).</summary>
public sealed class SparseSweepTests
{
    private static readonly string LongTombstone = Tombstone.PadRight(2000, 'x');

    [Fact]
    public async Task A_sparse_page_has_a_long_tombstone_and_its_last_row()
    {
        await using var stores = await CreateAsync(rows: 100);
        await (await stores.OpenedAsync()).WriteAsync(static transaction =>
        {
            transaction.Registers.Write(new(KeyOf(5)), new AcceptorRow(B(2), B(2), Bytes(LongTombstone)));
            return true;
        });

        var keys = await ListSparselyAsync(stores);

        Assert.Contains(KeyOf(5), keys);
        Assert.InRange(keys.Count, 3, 10);
    }

    [Fact]
    public async Task An_ordinary_scan_lets_sweeps_find_the_long_tombstone_of_an_earlier_release()
    {
        await using var stores = await CreateAsync(rows: 100);
        var (store, key) = (await stores.OpenedAsync(), new RegisterKey(KeyOf(5)));
        var row = new AcceptorRow(B(3), B(2), Bytes(LongTombstone));
        await store.WriteAsync(transaction =>
            transaction.Registers.Large.Write(FindId(transaction.Connection), key.ToUtf8(), row));

        await stores.Acceptor.ScanAsync(All, default);

        Assert.Contains(KeyOf(5), await ListSparselyAsync(stores));
        Assert.Equal(Text(row), Text(await store.ReadAsync(session => session.Registers.Read(key))));

        static long? FindId(Connection connection) =>
            long.TryParse(connection.Ask($"SELECT id FROM large WHERE key = CAST('{KeyOf(5)}' AS BLOB)"), out var id)
                ? id
                : null;
    }

    [Fact]
    public async Task A_sweep_erases_tombstones_and_repairs_no_row_that_was_only_left_out()
    {
        await using var stores = await TestStores.CreateAsync(slots: 3, inMemory: true);
        var client = Connect();
        foreach (var number in Enumerable.Range(0, 30))
        {
            await client.PutAsync(new(KeyOf(number)), Bytes(ValueOf(number)));
        }

        await client.DeleteAsync(new(KeyOf(5)));
        await Task.WhenAll(Enumerable.Range(0, 3).Select(slot => Eventually.HoldsAsync(
            async () => (await stores[slot].ScanAsync(All, default)).Rows.Count == 30)));
        await stores.ReopenAsync(static usual => usual with { IsCold = !usual.Path.Contains("slot0") });
        await Task.WhenAll(Enumerable.Range(0, 3).Select(slot => stores[slot].StatusAsync(default)));
        client = Connect();

        ErasureCounts[] sweeps = [await SweepAsync(), await SweepAsync(), await SweepAsync()];

        Assert.Equal((1, 0), (sweeps.Sum(static one => one.Erased), sweeps.Sum(static one => one.Repaired)));
        Assert.Equal(29, (await client.ListAsync(new ListQuery(""), default)).Registers.Count);

        RegisterClient Connect() =>
            new(stores.Configuration, [stores[0], stores[1], stores[2]], options: PatientOptions.Client);

        Task<ErasureCounts> SweepAsync() =>
            client.Sweeper.EraseDeletedAsync("", TimeSpan.Zero, TimeSpan.FromTicks(1), isOwn: null, default);
    }

    private static async Task<List<string>> ListSparselyAsync(TestStores stores)
    {
        var (keys, first) = (new List<string>(), All with { Limit = 40, MayBeSparse = true });
        for (var request = first; ; request = request with { After = new(keys[^1]) })
        {
            var page = await stores.Acceptor.ScanAsync(request, default);
            Assert.True(page.IsSparse);
            keys.AddRange(page.Rows.Select(static row => row.Key.Text));
            if (page.Complete)
            {
                return keys;
            }
        }
    }
}
