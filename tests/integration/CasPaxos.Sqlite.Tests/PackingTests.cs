using CasPaxos.Acceptors;
using CasPaxos.Sqlite.Storage;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>The steps that close gaps in the pages of large rows, beside the writes of users.</summary>
public sealed class PackingTests
{
    private const int Keys = 600;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public Task Rows_keep_their_content_while_they_are_moved_written_and_deleted(int seed) => UseAsync(table =>
    {
        var (random, model, chosen) = (new Random(seed), new AcceptorRow?[Keys], new List<long>());
        int[] sizes = [0, 0, 100, 600, 1_000, 1_000, 9_000];
        for (var (step, after, through) = (0, 0L, 0L); step < 100; step++)
        {
            foreach (var key in Enumerable.Range(0, step == 0 ? Keys : 40).Select(_ => random.Next(Keys)))
            {
                model[key] = sizes[random.Next(sizes.Length)] is > 0 and var bytes ? RowOf(random.Next(), bytes) : null;
                table.Rows.Write(KeyOf(key), model[key]);
            }

            LargeTablePacker.Move(table.Connection, chosen); // They were chosen before these writes.
            (after, through) = after < through ? (after, through) : (0, LargeTablePacker.FindLastId(table.Connection));
            (chosen, after) = LargeTablePacker.Choose(table.Connection, after, through);
            Assert.Equal(model.Select(Describe), model.Select((_, key) => Describe(table.Rows.Read(KeyOf(key)))));
            AssertListedAsRead(table.Rows, count: model.Count(static row => row is not null));
            Assert.Equal(
                $"{model.Count(static row => row?.Value.Length > 512)}",
                table.Connection.Ask("SELECT count(*) FROM large"));
        }
    });

    [Theory]
    [InlineData(1_000, 4, true)]
    [InlineData(1_000, 20, false)]
    [InlineData(9_000, 4, false)]
    public Task Only_rows_that_share_pages_with_many_gaps_move(int bytes, int deletesOneIn, bool moves) =>
        UseAsync(table =>
        {
            Fill(table.Rows, bytes, deletesOneIn);

            Pack(table.Connection);

            Assert.Equal(moves, LargeTablePacker.FindLastId(table.Connection) > Keys);
            Assert.InRange(LargeTablePacker.EstimateGapShare(table.Connection), 0, 0.1);
        });

    [Fact]
    public Task A_row_with_a_damaged_key_takes_no_other_register_with_it() => UseAsync(table =>
    {
        Fill(table.Rows, bytes: 1_000, deletesOneIn: 4);
        table.Connection.Execute($"UPDATE large SET key = CAST('{KeyOf(1)}' AS BLOB) WHERE id = 3");

        Pack(table.Connection);

        Assert.Equal(Describe(RowOf(1, 1_000)), Describe(table.Rows.Read(KeyOf(1))));
        Assert.Equal("3", table.Connection.Ask("SELECT min(id) FROM large"));
    });

    [Fact]
    public Task A_listing_shows_only_the_missing_large_rows_as_lost() => UseAsync(table =>
    {
        Fill(table.Rows, bytes: 1_000, deletesOneIn: Keys);
        table.Connection.Execute($"DELETE FROM large WHERE id IN (102, 105, 106, {Keys - 1}, {Keys})");

        AssertListedAsRead(table.Rows, count: Keys - 1);
        Assert.Same(AcceptorRow.Lost, table.Rows.Read(KeyOf(101)));
    });

    private static void AssertListedAsRead(RegisterTable table, int count)
    {
        var rows = table.Scan(new(Epoch: 1, Prefix: "", After: null, Keys) { WithValues = true }).Rows;
        Assert.Equal(count, rows.Count);
        Assert.Equal(
            rows.Select(row => Describe(table.Read(row.Key))),
            rows.Select(static row => Describe(new(row.Promised, row.AcceptedBallot, row.Value))));
    }

    private static RegisterKey KeyOf(int number) => new($"key/{number}");

    private static AcceptorRow RowOf(int number, int bytes) =>
        new(B(number + 1L), B(number + 1L), System.Text.Encoding.UTF8.GetBytes($"{number}".PadRight(bytes)));

    private static string Describe(AcceptorRow? row) =>
        row is null ? "none" : $"{row.Accepted} {System.IO.Hashing.XxHash3.HashToUInt64(row.Value.Span)}";

    private static void Fill(RegisterTable rows, int bytes, int deletesOneIn)
    {
        var keys = Enumerable.Range(0, Keys).ToList();
        keys.ForEach(key => rows.Write(KeyOf(key), RowOf(key, bytes)));
        keys.Where(key => key % deletesOneIn == 0).ToList().ForEach(key => rows.Write(KeyOf(key), null));
    }

    private static void Pack(Connection connection)
    {
        for (var (after, through) = (0L, LargeTablePacker.FindLastId(connection)); after < through;)
        {
            (var ids, after) = LargeTablePacker.Choose(connection, after, through);
            LargeTablePacker.Move(connection, ids);
        }
    }

    private static async Task UseAsync(Action<(Connection Connection, RegisterTable Rows)> use)
    {
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        await SharedStore.UseAsync(stores.Options[0], store => store.WriteAsync(transaction =>
        {
            use((transaction.Connection, new RegisterTable(transaction.Connection)));
            return true;
        }));
    }
}
