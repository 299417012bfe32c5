using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Shop;

/// <summary>Compares every target with the answers of the grains. It throws if one differs.</summary>
internal static class TargetJudge
{
    public static async Task<string[]> ListAsync(ShopDb db) =>
    [
        .. (await db.Orders.AsNoTracking().ToListAsync()).Select(static row => $"{row}"),
        .. (await db.Deposits.AsNoTracking().ToListAsync()).Select(static row => $"{row}"),
    ];

    public static async Task RunAsync(IGrainFactory grains, string[] keys, int silos, string database)
    {
        var orders = await AskOrdersAsync(grains, keys);
        var deposits = await AskAsync(keys, async key => (await grains.GetGrain<IAccount>(key).ListAsync())
            .Select((amount, index) => new DepositRow(key, index + 1, amount)));
        string[] all = [.. orders, .. deposits];
        var judged = new HashSet<string>();
        await Eventually.HoldsAsync(async () =>
        {
            var (silo, failed, rows) = await grains.GetGrain<IViewReaderGrain>(Guid.NewGuid()).ListAsync();
            judged.Add(silo);
            return failed == 0 && Compare(all, rows) == ""
                ? judged.Count == silos
                : throw new InvalidDataException($"The view of {silo} has {failed} failed keys. {Compare(all, rows)}");
        });
        Console.WriteLine($"{silos} views have the grains' {orders.Length:N0} orders and {deposits.Length:N0} events.");

        await using var db = ShopCluster.Connect(database);
        await Eventually.ReachedAsync(async () => Compare(all, await ListAsync(db)), static found => found == "");
        Console.WriteLine("The projection has them too.");

        await StockSilo.UseAsync(database, SiloProcessCluster.ClusterId, stock => Eventually.ReachedAsync(
            async () => Compare(orders, await AskOrdersAsync(stock.GetRequiredService<IGrainFactory>(), keys)),
            static found => found == ""));
        Console.WriteLine("A silo on ADO.NET reads the same orders from the mirror.");
    }

    private static string Compare(string[] expected, string[] found) => string.Concat(
        expected.Except(found).Select(static row => $"It lacks {row}. ")
            .Concat(found.Except(expected).Select(static row => $"It must not have {row}. ")).Take(10));

    private static Task<string[]> AskOrdersAsync(IGrainFactory grains, string[] keys) => AskAsync(keys, async key =>
        await grains.GetGrain<IOrderGrain>(key).GetAsync() is { } order
            ? [new OrderRow(key, order.City!, order.Total, Mapping: 1)]
            : []);

    private static async Task<string[]> AskAsync(string[] keys, Func<string, Task<IEnumerable<object>>> askAsync)
    {
        var rows = new List<object>();
        foreach (var some in keys.Chunk(50))
        {
            Array.ForEach(await Task.WhenAll(some.Select(askAsync)), rows.AddRange);
        }

        return [.. rows.Select(static row => $"{row}")];
    }
}
