using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Reading;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>
/// Changes the table of a real store while a spool is filled, used and dropped. Each scan with the spool must equal one
/// without it in the same transaction (rule D3).
/// </summary>
internal sealed class SpoolRun(Store store, Random random)
{
    private const int Keys = 600;

    private long _counter;
    private int _served;

    public static (string? Violation, int Served) Run(long seed)
    {
        var folder = Testing.MemoryFolder.Create("caspaxos-spool-");
        var options = new SqliteAcceptorOptions
        {
            Path = Path.Combine(folder.FullName, "registers.db"), AllowAnyFileSystem = true, ReserveBytes = 0,
        };
        try
        {
            return Task.Run(async () =>
            {
                await ClusterSlots.InitializeAsync(
                    [new SqliteSlotStore(options, 0)], new(null, null, false, AllowSharedServer: true), default);
                return await SharedStore.UseAsync(options, store => new SpoolRun(store, new((int)seed)).RunAsync());
            }).GetAwaiter().GetResult();
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static RegisterKey KeyOf(int number) => new($"key/{number:000}");

    private static string Text(ScannedRow row) =>
        $"{row.Key} {row.Promised} {row.AcceptedBallot} {Convert.ToHexString(row.Value.Span)}";

    private async Task<(string?, int)> RunAsync()
    {
        // The row behind a large gap would stand for many in the spool's sample, and a huge one prevents the spool.
        await ChangeAsync(2 * Keys, packs: false);
        using (var session = store.OpenSession())
        {
            session.Connection.Checkpoint(Checkpoint.Beside);
        }

        var all = new ScanRequest(1, "", After: null, Keys) { WithValues = true };
        var (violation, taken) = (default(string), default(SpooledRows));
        using (var spool = new Spool(store, memory: 1 << 20))
        {
            var filled = spool.FillAsync(all, awaitTurn: static () => { });
            await ChangeAsync(20);
            violation = await filled ? null : "No spool was made.";
            for (var step = 0; step < 5 && violation is null; step++)
            {
                taken = await spool.ReadAsync([.. Enumerable.Range(0, Keys).Select(KeyOf)], Timeout.InfiniteTimeSpan);
                await ChangeAsync(20);
                await DamageAsync();
                violation = await CompareAsync(all, taken);
            }
        }

        await ChangeAsync(20);
        return (violation ?? await CompareAsync(all, taken!), _served);
    }

    private Task<bool> ChangeAsync(int count, bool packs = true) => store.WriteAsync(transaction =>
    {
        for (var i = 0; i < count; i++)
        {
            var value = new byte[random.Next(50) == 0 ? 20_000 : random.Next(300, 1500)];
            random.NextBytes(value);
            var row = new AcceptorRow(new(++_counter + 1, default), new(_counter, default), value);
            transaction.Registers.Write(KeyOf(random.Next(Keys)), random.Next(5) == 0 ? null : row);
        }

        var last = LargeTablePacker.FindLastId(transaction.Connection);
        var ids = packs ? LargeTablePacker.Choose(transaction.Connection, random.NextInt64(last), last).Ids : [];
        return LargeTablePacker.Move(transaction.Connection, ids) > 0;
    });

    /// <summary>Lets a key point to no row, so that it counts as lost.</summary>
    private Task<bool> DamageAsync() => store.WriteAsync(transaction =>
    {
        transaction.Connection.Execute($"UPDATE register SET value = 0 WHERE value = {random.Next(Keys)}");
        return true;
    });

    private Task<string?> CompareAsync(ScanRequest request, SpooledRows taken) => store.ScanAsync(session =>
    {
        var spooled = session.Registers.Scan(request, ScanHints.None with { FindLarge = Find }).Rows.Select(Text);
        return session.Registers.Scan(request).Rows.Select(Text).Except(spooled).FirstOrDefault();

        AcceptorRow? Find(RegisterKey key, long id)
        {
            var row = taken.Find(key, id);
            _served += row is null ? 0 : 1;
            return row;
        }
    });
}
