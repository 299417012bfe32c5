using System.CommandLine;
using System.Diagnostics;
using CasPaxos.Increments;
using CasPaxos.Registers.Backups;
using CasPaxos.Shop;
using CasPaxos.Testing;
using Microsoft.EntityFrameworkCore;

namespace CasPaxos.Bench;

/// <summary>Measures what the change log of databases costs writers, and what it gives backups and views.</summary>
internal sealed class ChangeLogBench(DatabaseShop shop, Load load)
{
    private const int ChangesOfIncrement = 5000;

    private static readonly string Note = Random.Shared.GetHexString(900);

    private int _stored;

    public static Command CreateCommand(Option<int> seconds, Option<int> rate)
    {
        var product = new Option<DatabaseProduct>("--product") { DefaultValueFactory = _ => DatabaseProduct.MariaDb };
        var sizes = new Option<int[]>("--sizes")
        {
            Description = "Numbers of states at which an increment and a view's lag are measured. 0 for none.",
            DefaultValueFactory = _ => [100_000, 1_000_000],
            AllowMultipleArgumentsPerToken = true,
        };
        var noWrites = new Option<bool>("--no-writes") { Description = "Leaves out the rate of 64 callers." };
        var command = new Command("change-log", "Measures the change log, on three database servers. Starts them.")
        {
            product, sizes, noWrites, seconds, rate,
        };
        command.SetAction(async parsed =>
        {
            await using var shop = new DatabaseShop();
            await shop.CreateAsync(parsed.GetValue(product));
            await shop.DeployAsync(hasView: false);
            var time = TimeSpan.FromSeconds(Math.Max(1, parsed.GetValue(seconds)));
            var bench = new ChangeLogBench(shop, new Load(time, Math.Max(1, parsed.GetValue(rate))));
            await (parsed.GetValue(noWrites) ? Task.CompletedTask : bench.MeasureWritesAsync());
            foreach (var size in parsed.GetValue(sizes)!.Where(static size => size > 0).Order())
            {
                await bench.MeasureSizeAsync(size);
            }
        });
        return command;
    }

    private static GrainState<Order> NewOrder() => new(new() { City = "Oslo", Note = Note });

    private static Task EachAsync(int from, int to, Func<int, Task> work) => Parallel.ForAsync(
        from, to, new ParallelOptions { MaxDegreeOfParallelism = 256 }, async (index, _) => await work(index));

    /// <summary>The two settings take turns, so that a machine that gets slower favours neither.</summary>
    private async Task MeasureWritesAsync()
    {
        var orders = Enumerable.Range(0, 16 * Load.Writers).Select(static _ => NewOrder()).ToArray();
        foreach (var isOn in (bool[])[false, true, true, false, false, true, true, false])
        {
            await shop.SetLogAsync(isOn);
            await load.SaturateAsync($"{Load.Writers} callers, log {(isOn ? "on" : "off")}", Load.Writers, writer =>
            {
                var key = writer + (Load.Writers * Random.Shared.Next(16));
                return shop.WriteAsync($"hot-{key}", orders[key]);
            });
        }
    }

    private async Task MeasureSizeAsync(int states)
    {
        await shop.SetLogAsync(isWanted: false);
        var clock = Stopwatch.StartNew();
        await BulkStates.StoreAsync(shop, _stored, states);
        await shop.SetLogAsync(isWanted: true);
        Console.WriteLine($"{states - _stored:N0} further states are stored in {clock.Elapsed.TotalSeconds:N0} s.");
        _stored = states;
        await MeasureIncrementsAsync(states);
        clock.Restart();
        await shop.DeployAsync(hasView: true);
        await shop.View.CatchUpAsync();
        await using (var db = await shop.View.OpenAsync())
        {
            Console.WriteLine(
                $"The view has {await db.Orders.CountAsync():N0} rows after {clock.Elapsed.TotalSeconds:N0} s.");
        }

        await load.MeasureLagAsync(
            $"lag at {states:N0} states", key => shop.Order(key).SetAsync("Oslo", 1, Note), IsSeenAsync);
        await shop.DeployAsync(hasView: false);

        async Task<bool> IsSeenAsync(string key)
        {
            await using var db = await shop.View.OpenAsync();
            return await db.Orders.AnyAsync(row => row.Id == key);
        }
    }

    private async Task MeasureIncrementsAsync(int states)
    {
        using var folder = new TemporaryFolder("caspaxos-change-log-");
        using var store = new ChainStore(new FolderStorage(folder.PathOf()));
        var minute = TimeSpan.FromMinutes(1);
        var writer = new ChainWriter(shop.Registers, store, new(minute, minute, minute, Rate: 1_000_000, () => null));
        await using var tails = new JournalTails(shop.Registers, TimeSpan.FromSeconds(2));
        var head = await SkipBaseAsync();
        for (var round = 0; round < Load.Rounds; round++)
        {
            tails.Keep(head.Stores);

            // The keys lie all over the table, as those of real changes do.
            await EachAsync(0, ChangesOfIncrement, index =>
                shop.WriteAsync($"{Random.Shared.Next(states):D7}-{states}-{round}-{index}", NewOrder()));
            var clock = Stopwatch.StartNew();
            var written = (await writer.WriteIncrementAsync(2 + round, head, tails, default))!;
            Console.WriteLine(
                $"An increment of {ChangesOfIncrement:N0} changes at {states:N0} states takes " +
                $"{clock.Elapsed.TotalSeconds:N2} s, and has {written.File.Bytes:N0} bytes.");
            head = written.Head!;
        }
    }

    /// <summary>An increment needs only the positions of its parent, and a base of all states takes long.</summary>
    private async Task<ChainHead> SkipBaseAsync()
    {
        var members = shop.Registers.Configuration;
        return new(new string('0', 16), await Task.WhenAll(members.All.ToList().Select(async slot => new FollowedStore(
            members.Incarnations[slot],
            (await JournalTails.AskAsync(shop.Registers, members, slot, default)).Position!.Value,
            Open: []))));
    }
}
