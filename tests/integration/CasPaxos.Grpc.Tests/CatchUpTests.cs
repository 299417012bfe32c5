using CasPaxos.Changes;
using CasPaxos.Grpc.Tests.Cuts;
using CasPaxos.Registers.Copies;
using CasPaxos.Testing;

namespace CasPaxos.Grpc.Tests;

/// <summary>A node with a real store gets what it has missed from the others (rules 43 to 45).</summary>
public sealed class CatchUpTests
{
    [Fact]
    public async Task A_node_that_returns_copies_only_what_it_missed_and_takes_no_ballot_away()
    {
        await using var cluster = await CutCluster.StartAsync("nnn");
        await cluster.FillAsync(300);
        await WholeAsync(cluster, slot: 2);
        await cluster.StopAsync(2);
        await cluster.WithoutAsync(missing: 2, async () =>
        {
            await cluster.FillAsync(40);
            await cluster.PutAsync("large", new string('v', 5_000_000));
            await cluster.ApplyAsync("m/0299", new Change.Delete(null));
        });
        var expected = await cluster.BallotsAsync(slot: 0);

        await cluster.StartAsync(2);
        var copied = await WholeAsync(cluster, slot: 2);

        Assert.Equal(42, copied);
        Assert.Equal(expected, await cluster.BallotsAsync(slot: 2));
        Assert.Equal(expected, await cluster.BallotsAsync(slot: 0));
    }

    [Fact]
    public async Task With_one_peer_down_and_no_position_it_compares_all_and_rewrites_what_it_lacks()
    {
        await using var cluster = await CutCluster.StartAsync("nnn");
        await cluster.PutAsync("first", "1");
        await Eventually.HoldsAsync(async () => (await cluster.BallotsAsync(slot: 2)).Count == 1);
        await cluster.StopAsync(2);
        await cluster.FillAsync(1_100);
        await cluster.StartAsync(2);
        await Eventually.HoldsAsync(async () => await Record.ExceptionAsync(() => cluster.BallotsAsync(2)) is null);
        await cluster.StopAsync(1);

        await WholeAsync(cluster, slot: 2);

        Assert.Equal(1_101, (await cluster.BallotsAsync(slot: 2)).Count);
        Assert.Equal(await cluster.BallotsAsync(slot: 0), await cluster.BallotsAsync(slot: 2));
    }

    [Fact]
    public async Task A_node_that_reaches_no_peer_never_calls_itself_whole()
    {
        await using var cluster = await CutCluster.StartAsync("nnn");
        await WholeAsync(cluster, slot: 2);
        await cluster.StopAsync(0);
        await cluster.StopAsync(1);

        await using var catchUp = await cluster.FollowAsync(slot: 2);
        var progress = await Eventually.ReachedAsync(
            () => Task.FromResult(catchUp.Measure()!), seen => seen.Lacking is null && catchUp.Problem is not null);

        Assert.Null(progress.WholeAge);
        Assert.Equal(
            "It is catching up, and is not yet known to be in sync. No other node has answered.", progress.Warning);
    }

    [Fact]
    public async Task Beside_two_databases_a_node_says_nothing_about_being_whole()
    {
        await using var cluster = await CutCluster.StartAsync("npp");

        await using var catchUp = await cluster.FollowAsync(slot: 0);

        await Eventually.HoldsAsync(() => Task.FromResult(catchUp.Measure() is null));
    }

    [Fact]
    public void An_old_pass_or_many_missed_writes_are_a_warning()
    {
        var whole = new CopyProgress(TimeSpan.FromSeconds(2)) { WholeAge = TimeSpan.FromSeconds(3), Lacking = 5 };

        Assert.Null(whole.Warning);
        Assert.EndsWith("3 s ago. It lacks about 2,000 registers.", (whole with { Lacking = 2_000 }).Warning);
        Assert.Contains("last in sync 600 s ago", (whole with { WholeAge = TimeSpan.FromMinutes(10) }).Warning);
    }

    /// <returns>How many rows the node has copied until it was whole.</returns>
    private static async Task<long> WholeAsync(CutCluster cluster, int slot)
    {
        var copied = 0L;
        await using (var catchUp = await cluster.FollowAsync(slot, (_, rows) => Interlocked.Add(ref copied, rows)))
        {
            await Eventually.HoldsAsync(() => Task.FromResult(catchUp.Measure()!.WholeAge is not null));
        }

        return copied;
    }
}
