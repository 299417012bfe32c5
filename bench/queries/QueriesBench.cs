using System.Diagnostics;
using System.Security.Cryptography;
using CasPaxos.Shop;
using CasPaxos.Testing;
using Microsoft.EntityFrameworkCore;
using Orleans.Storage;

namespace CasPaxos.Bench;

internal enum Part
{
    Follower,
    View,
    Projection,
    Writes,
    Sql,
    Mirror,
}

/// <summary>Each part begins with its targets, and ends with none. So warmer code never favours the targets.</summary>
internal sealed class QueriesBench(int states, Load load) : IAsyncDisposable
{
    private static readonly string Note = RandomNumberGenerator.GetHexString(900);

    private readonly ShopCluster _shop = new(members: 3);

    public async Task RunAsync(Part[] parts)
    {
        await _shop.CreateAsync();
        await Parallel.ForAsync(0, states, new ParallelOptions { MaxDegreeOfParallelism = 256 }, async (index, stop) =>
            await WriteAsync($"{index}", new(new() { City = $"city-{index}", Note = Note })));

        foreach (var part in parts.OrderBy(static part => part == Part.Mirror))
        {
            await (part switch
            {
                Part.Follower => MeasureFollowersAsync(),
                Part.View => MeasureViewAsync(),
                Part.Projection => MeasureProjectionAsync(),
                Part.Sql => new CommandsBench(_shop).MeasureSqlAsync(),
                Part.Mirror => new CommandsBench(_shop).MeasureMirrorAsync(),
                _ => MeasureCostOfViewsAsync(),
            });
        }
    }

    public ValueTask DisposeAsync() => _shop.DisposeAsync();

    private async Task MeasureFollowersAsync()
    {
        foreach (var count in Enumerable.Repeat<int[]>([3, 1, 0], Load.Rounds).SelectMany(static counts => counts))
        {
            var end = new TaskCompletionSource();
            var followers = Enumerable.Range(0, count).Select(static _ => new EmptyFollower()).ToList();
            var running = Task.WhenAll(followers.Zip(_shop.Running, (one, at) => one.RunAsync(at.Services, end.Task)));
            await await Task.WhenAny(running, Task.WhenAll(followers.Select(one => one.Loop.CatchUpAsync(default))));
            await MeasureWritesAsync($"{count} followers", rounds: 1);
            end.SetResult();
            await running;
        }
    }

    private async Task MeasureProjectionAsync()
    {
        await using var postgres = await PostgresServer.StartAsync();
        var database = await ShopCluster.CreateDatabaseAsync(postgres, "ours");
        await DeployAsync(1, ShopCluster.WithQueries(database));
        await using (var built = ShopCluster.Connect(database))
        {
            // The first build would slow both the projection and Marten.
            while (await built.Orders.CountAsync(row => row.City != "Oslo") < states)
            {
                await Task.Delay(TimeSpan.FromSeconds(1));
            }
        }

        await load.MeasureLagAsync("lag of the projection", key => _shop.Account(key).DepositAsync(1), async key =>
        {
            await using var db = ShopCluster.Connect(database);
            return await db.Deposits.AnyAsync(row => row.Account == key);
        });
        await DeployAsync(1, static _ => { });
        await MartenBench.RunAsync(await postgres.CreateDatabaseAsync("marten"), states, load);
    }

    private async Task MeasureCostOfViewsAsync()
    {
        await DeployAsync(0, ShopCluster.WithQueries(database: null));
        await DeployAsync(1, ShopCluster.WithQueries(database: null));
        await DeployAsync(2, ShopCluster.WithQueries(database: null));
        await MeasureWritesAsync("3 views", Load.Rounds);
        await DeployAsync(1, static _ => { });
        await DeployAsync(2, static _ => { });
        await MeasureWritesAsync("1 view", Load.Rounds);
        await DeployAsync(0, static _ => { });
        await MeasureWritesAsync("no view", Load.Rounds);
    }

    private Task DeployAsync(int node, Action<ISiloBuilder> build)
    {
        _shop.Build = build;
        return _shop.RestartAsync(node);
    }

    private Task WriteAsync(string key, GrainState<Order> state) =>
        _shop.Get<IGrainStorage>().WriteStateAsync("order", GrainId.Create("order", key), state);

    private async Task MeasureViewAsync()
    {
        await DeployAsync(0, ShopCluster.WithQueries(database: null));
        var (view, clock, before) = (_shop.View, Stopwatch.StartNew(), GC.GetTotalMemory(forceFullCollection: true));
        await view.CatchUpAsync();
        Console.WriteLine(
            $"A view of {states:N0} states is built {clock.Elapsed.TotalSeconds:N1} s after the start. The heap went " +
            $"from {before >> 20} to {GC.GetTotalMemory(forceFullCollection: true) >> 20} MiB meanwhile.");
        await load.MeasureLagAsync("lag of the view", SetAsync, IsSeenAsync);
        await load.MeasureLagAsync("barrier and read", SetAsync, async key =>
            await view.CatchUpAsync() == 0 && await IsSeenAsync(key) ? true : throw new InvalidDataException(key));
        await load.MeasureLookupAsync("lookup in the view", async () =>
        {
            var city = $"city-{Random.Shared.Next(states)}";
            await using var db = await view.OpenAsync();
            await db.Orders.Where(row => row.City == city).SingleAsync();
        });
        await DeployAsync(0, static _ => { });

        Task SetAsync(string key) => _shop.Order(key).SetAsync("Oslo", 1, Note);

        async Task<bool> IsSeenAsync(string key)
        {
            await using var db = await view.OpenAsync();
            return await db.Orders.AnyAsync(row => row.Id == key);
        }
    }

    private async Task MeasureWritesAsync(string name, int rounds)
    {
        await Task.WhenAll(_shop.Running.Select(silo => silo.Services.GetService(typeof(Orleans.IGrainView<ShopDb>)))
            .OfType<Orleans.IGrainView<ShopDb>>().Select(static view => view.CatchUpAsync()));
        int[] sizes = [Math.Min(states, 10_000) / Load.Writers * Load.Writers, Load.Writers];
        foreach (var keys in sizes.SelectMany(size => Enumerable.Repeat(size, rounds)))
        {
            var orders = new GrainState<Order>[keys];
            await Parallel.ForAsync(0, keys, new ParallelOptions { MaxDegreeOfParallelism = 256 }, async (key, stop) =>
                await _shop.Get<IGrainStorage>().ReadStateAsync(
                    "order", GrainId.Create("order", $"{key}"), orders[key] = new(new()), stop));
            await load.SaturateAsync($"writes of {keys:N0} keys, {name}", Load.Writers, writer =>
            {
                var key = writer + (Load.Writers * Random.Shared.Next(keys / Load.Writers));
                return WriteAsync($"{key}", orders[key]);
            });
        }
    }
}
