using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using CasPaxos.Registers.Membership;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace CasPaxos.Orleans.Nodes.Tests.Zones;

/// <summary>Each node is as far from both others as the most distant region of the paper.</summary>
public sealed class DistanceTests
{
    private const int Missed = 1_000;

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Transactions_streams_backups_catch_up_and_healing_work_with_default_timeouts()
    {
        await using var scope = new TestScope();
        var cluster = new ZonedCluster(scope, "abcc", members: 3, trip: TimeSpan.FromMilliseconds(190));
        cluster.Silos.Configure = static silo => silo.UseTransactions().AddCasPaxosStreams("events")
            .Configure<CasPaxosClusterOptions>(static own => own.ReplaceAfter = TimeSpan.FromSeconds(5));
        await cluster.InitializeAsync();

        await TransactAsync(cluster);
        await StreamAsync(cluster);
        var backup = await cluster[2].GetRequiredService<CasPaxosAdmin>()
            .BackupAsync(scope.PathOf("backup.jsonl"), new() { RequireOneMoment = true });
        Assert.True(backup is { Moment: not null, Registers: > 0 });

        await cluster.Silos.StopAsync(2);
        var registers = cluster[0].GetRequiredService<IRegisterClient>();
        await Parallel.ForAsync(0, Missed, new ParallelOptions { MaxDegreeOfParallelism = 200 }, async (i, stop) =>
            Assert.IsType<Outcome.Applied>(await registers.PutAsync(new($"missed/{i}"), "v"u8.ToArray(), stop)));
        await cluster.Silos.StartAsync(2);
        await Eventually.ReachedAsync(() => CountAsync(cluster, node: 2), static rows => rows == Missed);

        await cluster.Silos.StartAsync(3);
        await cluster.Silos.StopAsync(2);
        var members = cluster[0].GetRequiredService<IRegisterCluster>();
        await Eventually.ReachedAsync(() => members.ReadAsync(), static seen => seen.Epoch >= 3);
        Assert.Equal(Missed, await Eventually.ReachedAsync(() => CountAsync(cluster, node: 3), static n => n >= 0));
    }

    /// <summary>Each transaction has a grain in each zone.</summary>
    private static async Task TransactAsync(ZonedCluster cluster)
    {
        var grains = Enumerable.Range(0, 3)
            .Select(silo => cluster[silo].Client.GetGrain<ITalliedGrain>(silo)).ToList();
        await Task.WhenAll(grains.Select(static grain => grain.ReadAsync()));
        for (var silo = 0; silo < 3; silo++)
        {
            await cluster[silo].GetRequiredService<ITransactionClient>().RunTransaction(
                TransactionOption.Create,
                () => Task.WhenAll(Enumerable.Range(0, 3)
                    .Select(key => cluster[silo].Client.GetGrain<ITalliedGrain>(key).AddAsync($"{silo}"))));
        }

        Assert.All(await Task.WhenAll(grains.Select(static one => one.ReadAsync())), one => Assert.Equal("012", one));
    }

    private static async Task StreamAsync(ZonedCluster cluster)
    {
        var received = new System.Collections.Concurrent.ConcurrentQueue<int>();
        await StreamOf(2).SubscribeAsync((number, _) =>
        {
            received.Enqueue(number);
            return Task.CompletedTask;
        });
        for (var number = 0; number < 6; number++)
        {
            await StreamOf(number % 3).OnNextAsync(number);
        }

        await Eventually.HoldsAsync(() => Task.FromResult(received.Contains(5)));
        Assert.Equal(Enumerable.Range(0, 6), received.Distinct());

        IAsyncStream<int> StreamOf(int silo) =>
            cluster[silo].GetRequiredService<IClusterClient>().GetStreamProvider("events").GetStream<int>("far", "one");
    }

    /// <summary>Counts the rows in a node's own store; -1 while it has none in service.</summary>
    private static async Task<int> CountAsync(ZonedCluster cluster, int node)
    {
        var view = cluster[node].GetRequiredService<RegisterHost>().View;
        try
        {
            var own = view.Slots.SingleOrDefault(one => one?.Address == cluster.AddressOf(node));
            return own is null
                ? -1
                : (await own.Acceptor.ScanAsync(new(view.Configuration.Epoch, "missed/", null, 10_000), default))
                    .Rows.Count(static row => !row.AcceptedBallot.IsZero);
        }
        catch (Registers.Acceptors.AcceptorUnavailableException)
        {
            return -1;
        }
    }
}
