using CasPaxos.Orleans.Service;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Tests;

/// <summary>A cluster whose databases write nothing by themselves, so that every commit belongs to a batch.</summary>
public sealed class CountedCluster : ServiceCluster
{
    /// <summary>
    /// Turns off the cleaning of the databases, and the periodic reads of the cluster's own registers.
    /// </summary>
    public CountedCluster()
    {
        Settings["autovacuum"] = "off";
        Configure = options =>
            (options.MemberChangeRest, options.UndoInterval) = (TimeSpan.FromDays(1), TimeSpan.Zero);
        ConfigureSilo = static silo => silo.Services.Remove(
            silo.Services.Single(static service => service.ImplementationType == typeof(RegisterExpiry)));
    }
}

/// <summary>
/// Checks the cost model of the design. It counts messages between silos (batches at the hop <c>grain</c>), statements
/// (batches at the hop <c>store</c>), and the commits of the servers.
/// </summary>
public sealed class CostTests(CountedCluster service) : IClassFixture<CountedCluster>
{
    private IRegisterClient Silo => service.OneSilo.GetRequiredService<IRegisterClient>();

    [Fact]
    public async Task A_cold_change_is_two_messages_and_two_statements_a_slot()
    {
        Need();
        await CheckAsync(
            prepare: _ => PutAsync(new RegisterKey("cost/first")), // Activates the acceptors.
            work: PutAsync,
            check: costs => AssertRounds(costs, writes: 2, reads: 0));
    }

    [Fact]
    public async Task A_warm_change_is_one_message_and_one_statement_a_slot()
    {
        Need();
        await CheckAsync(prepare: PutAsync, work: PutAsync, check: costs => AssertRounds(costs, writes: 1, reads: 0));
    }

    [Fact]
    public async Task An_agreed_read_is_one_message_a_slot_and_writes_nothing()
    {
        Need();
        await CheckAsync(
            prepare: PutAsync,
            work: key => Silo.GetAsync(key),
            check: costs => AssertRounds(costs, writes: 0, reads: 1));
    }

    [Fact]
    public async Task Changes_that_wait_at_one_register_share_their_rounds()
    {
        Need();

        // The first change has its own round, and the others share one. There are more rounds if some of the 64 come
        // late.
        await CheckAsync(
            prepare: key => Silo.IncrementAsync(key),
            work: key => Task.WhenAll(Enumerable.Range(0, 64).Select(_ => Silo.IncrementAsync(key))),
            check: costs => AssertShared(costs, most: 15));
    }

    [Fact]
    public async Task Changes_of_many_registers_share_messages_and_commits()
    {
        Need();

        // These are 192 requests. Sent alone, they would need 192 messages and 192 commits.
        await CheckAsync(prepare: PutManyAsync, work: PutManyAsync, check: costs => AssertShared(costs, most: 40));

        Task PutManyAsync(RegisterKey stem) =>
            Task.WhenAll(Enumerable.Range(0, 64).Select(i => PutAsync(new RegisterKey($"{stem.Text}/{i}"))));
    }

    private static void Need() => Skip.For(PostgresBinaries.SkipReason);

    /// <summary>
    /// A round sends requests to three slots, and waits for two. So n rounds have 3n requests. On a busy machine, the
    /// third slot may get its request together with that of the next round. So n rounds have 2n to 3n messages.
    /// </summary>
    private static void AssertRounds(Costs costs, int writes, int reads)
    {
        Assert.Equal(3 * (writes + reads), costs.Requests);
        Assert.InRange(costs.Writes, 2 * writes, 3 * writes);
        Assert.InRange(costs.Reads, 2 * reads, 3 * reads);
        Assert.InRange(costs.Messages, 2 * (writes + reads), 3 * (writes + reads));
        Assert.Equal(costs.Writes, costs.Commits);
    }

    private static void AssertShared(Costs costs, int most)
    {
        Assert.InRange(costs.Writes, 3, most);
        Assert.InRange(costs.Messages, 3, most);
        Assert.Equal(costs.Writes, costs.Commits);
    }

    private async Task PutAsync(RegisterKey key) => await Silo.PutAsync(key, new byte[10]);

    /// <summary>
    /// Checks the costs of work on a new register, in up to four tries. Now and then the servers commit something else
    /// during a count, or a stall has a request sent twice or counted late. A cost that the work itself causes shows in
    /// every count.
    /// </summary>
    private async Task CheckAsync(Func<RegisterKey, Task> prepare, Func<RegisterKey, Task> work, Action<Costs> check)
    {
        var costs = await CountAnewAsync();
        for (var tries = 1; tries < 4 && Record.Exception(() => check(costs)) is not null; tries++)
        {
            costs = await CountAnewAsync();
        }

        check(costs);

        async Task<Costs> CountAnewAsync()
        {
            var key = new RegisterKey($"cost/{Guid.NewGuid()}");
            await CountAsync(() => prepare(key));
            return await CountAsync(() => work(key));
        }
    }

    private async Task<Costs> CountAsync(Func<Task> work)
    {
        using var metrics = HostMetrics.Of(service.AllSilos);
        var before = await SettleAsync(); // Late answers to earlier requests must not count.
        await work();
        var after = await SettleAsync();
        return new Costs(
            after.Requests - before.Requests,
            after.Messages - before.Messages,
            after.Writes - before.Writes,
            after.Reads - before.Reads,
            after.Commits - before.Commits);

        async Task<Costs> SettleAsync()
        {
            var now = await NowAsync();
            Costs last;
            do
            {
                last = now;
                await Task.Delay(100);
                now = await NowAsync();
            }
            while (now != last);
            return now;
        }

        async Task<Costs> NowAsync()
        {
            var batches = metrics.Recorded(Telemetry.BatchSize).ToLookup(batch => batch["hop"]);
            return new(
                (int)batches["grain"].Sum(batch => batch.Value),
                batches["grain"].Count(),
                batches["store"].Count(batch => batch["lane"] is "write"),
                batches["store"].Count(batch => batch["lane"] is "read"),
                (int)await service.Postgres.CountCommitsAsync());
        }
    }

    private sealed record Costs(int Requests, int Messages, int Writes, int Reads, int Commits);
}
