using CasPaxos.Grpc.Tests.Cuts;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Membership;
using CasPaxos.Testing;

namespace CasPaxos.Grpc.Tests;

/// <summary>What a new node knows about its source when its change has ended (rule M20).</summary>
public sealed class ReplacementTests
{
    private static readonly MembershipOptions SmallPages = new() { PageSize = 5, NodePatience = TimeSpan.FromDays(1) };

    [Fact]
    public async Task A_new_node_gets_all_rows_and_a_position_in_the_journal_of_each_peer()
    {
        await using var cluster = await BeginAsync();
        var writing = default(Task);
        var progress = new AfterFirstPage(() => writing ??= cluster.PutAsync("a late one", "behind the copy"));

        await new MembershipChanges(cluster.Client, SmallPages).FinishAsync(progress, default);
        await writing!;

        var position = await ReadPositionAsync(cluster);
        Assert.NotNull(position);
        Assert.NotNull(await cluster.ReadPositionAsync(CutCluster.Spare, peer: 1));
        Assert.Equal(await cluster.BallotsAsync(slot: 0, "m/"), await cluster.BallotsAsync(CutCluster.Spare, "m/"));
        var source = IJournalSource.Of(cluster.AcceptorOf(slot: 0))!;
        var named = new List<string>();
        await Eventually.HoldsAsync(async () =>
        {
            var page = await source.ReadChangesAsync(cluster.Client.Configuration.Epoch, position, default);
            named.AddRange(page.Changes!.Select(change => change.Key.Text));
            position = page.Next;
            return named.Contains("a late one");
        });
    }

    [Fact]
    public async Task After_an_interrupted_command_the_new_node_has_all_rows_and_no_position()
    {
        await using var cluster = await BeginAsync();
        var changes = new MembershipChanges(cluster.Client, SmallPages);
        await Assert.ThrowsAsync<TimeoutException>(
            () => changes.FinishAsync(new AfterFirstPage(() => throw new TimeoutException()), default));

        await changes.FinishAsync(progress: null, default);

        Assert.Null(await ReadPositionAsync(cluster));
        Assert.Equal(await cluster.BallotsAsync(slot: 0, "m/"), await cluster.BallotsAsync(CutCluster.Spare, "m/"));
    }

    [Fact]
    public async Task A_new_node_that_restarts_during_the_copy_gets_no_position()
    {
        await using var cluster = await BeginAsync();
        var restart = default(Task);
        var progress = new AfterFirstPage(() => (restart ??= Task.Run(RestartAsync)).Wait());

        await new MembershipChanges(cluster.Client, SmallPages).FinishAsync(progress, default);

        Assert.NotNull(restart);
        Assert.Null(await ReadPositionAsync(cluster));

        async Task RestartAsync()
        {
            await cluster.StopAsync(CutCluster.Spare);
            await cluster.StartAsync(CutCluster.Spare);
            await UntilServingAsync(cluster, CutCluster.Spare);
        }
    }

    [Fact]
    public async Task A_node_follows_the_new_one_during_the_change_if_the_others_cannot_show_it_to_be_whole()
    {
        await using var cluster = await BeginAsync();
        await cluster.StartAsync(2);
        await UntilServingAsync(cluster, slot: 2);
        await cluster.StopAsync(1);

        await using var catchUp = await cluster.FollowAsync(slot: 0);

        await Eventually.HoldsAsync(() => Task.FromResult(catchUp.Measure()!.WholeAge is not null));
    }

    private static async Task<CutCluster> BeginAsync()
    {
        var cluster = await CutCluster.StartAsync("nnn");
        await cluster.PutAsync("first", "1");
        await cluster.StopAsync(2);
        await cluster.FillAsync(200);
        var spare = await cluster.StartSpareAsync();
        await new MembershipChanges(cluster.Client, SmallPages)
            .WriteAsync(record => record.Begin(new(Guid.NewGuid(), "a test"), spare, removed: 2), default);
        await UntilServingAsync(cluster, CutCluster.Spare);
        return cluster;
    }

    private static Task UntilServingAsync(CutCluster cluster, int slot) => Eventually.HoldsAsync(async () =>
    {
        await cluster.Client.Configurations.ExchangeAsync(default);
        return await Record.ExceptionAsync(() => cluster.BallotsAsync(slot)) is null;
    });

    private static Task<long?> ReadPositionAsync(CutCluster cluster) => cluster.ReadPositionAsync(CutCluster.Spare, 0);

    private sealed class AfterFirstPage(Action action) : IProgress<ConfigurationRecord>
    {
        public void Report(ConfigurationRecord value)
        {
            if (value.Change?.Through is not null)
            {
                action();
            }
        }
    }
}
