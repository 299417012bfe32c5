using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>Rows grow, shrink, die and return. Sparse pages must name each tombstone (rule D4).</summary>
internal static class SparseRun
{
    public static (string? Violation, int Omitted) Run(long seed)
    {
        using var connection = Connection.CreateScratch(":memory:");
        StoreFormat.Create(connection);
        var (table, random) = (new RegisterTable(connection), new Random((int)seed));
        var isDead = new Dictionary<RegisterKey, bool>();
        for (var counter = 1; counter < 300; counter++)
        {
            var (key, value) = (new RegisterKey($"key/{random.Next(100)}"), new byte[random.Next(2, 2000)]);
            isDead[key] = random.Next(4) == 0;
            (value[0], value[1]) = (1, isDead[key] ? (byte)2 : (byte)0);
            table.Write(key, new AcceptorRow(new(counter, default), new(counter, default), value));
        }

        var request = new ScanRequest(1, "", After: null, random.Next(3, 30)) { MayBeSparse = true };
        for (var isLast = false; !isLast;)
        {
            var page = table.Scan(request);
            if (page is { Rows: [], Complete: false })
            {
                return ("A page does not say where the next one begins.", 0);
            }

            page.Rows.ToList().ForEach(row => isDead.Remove(row.Key));
            (isLast, request) = (page.Complete, request with { After = page.Complete ? null : page.Rows[^1].Key });
        }

        return (isDead.ContainsValue(true) ? "A tombstone is left out." : null, isDead.Count);
    }
}
