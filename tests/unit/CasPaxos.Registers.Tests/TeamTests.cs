using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Teams;
using static CasPaxos.Registers.Tests.RegisterClientTests;

namespace CasPaxos.Registers.Tests;

/// <summary>A client on two teams of acceptors in memory.</summary>
public sealed class TeamTests
{
    private static readonly RegisterKey[] Keys = [.. Enumerable.Range(0, 60).Select(n => new RegisterKey($"k/{n:00}"))];

    private readonly Configuration _first =
        MapChanges.Plan(Guid.NewGuid(), [.. Enumerable.Range(0, 6).Select(_ => new Member(Guid.NewGuid()))], teams: 2);

    private readonly GatedAcceptor[] _stores;
    private readonly RegisterClient _client;

    public TeamTests()
    {
        _stores = [.. _first.Incarnations.Select(id => new GatedAcceptor { Inner = new MemoryAcceptor(id, _first) })];
        _client = NewClient();
    }

    private RegisterKey[] OfTeam1 => [.. Keys.Where(key => _first.For(key).Holder.Team == 1)];

    [Fact]
    public async Task Each_team_stores_its_own_keys_and_a_listing_merges_them_in_order()
    {
        await FillAsync();

        await Wait.UntilAsync(() => _stores.Sum(store => store.Inner.Count) == 3 * Keys.Length);
        Assert.InRange(OfTeam1.Length, 20, 40);
        Assert.All(_stores[3..], store => Assert.Equal(OfTeam1.Length, store.Inner.Count));
        Assert.Equal(Keys, await ListAsync());
    }

    [Fact]
    public async Task A_team_without_a_quorum_stops_only_its_own_keys_and_the_error_names_it()
    {
        await FillAsync();
        _stores[3].Down = _stores[4].Down = true;
        var impatient = NewClient(TimeSpan.FromMilliseconds(300));

        var healthy = await Task.WhenAll(Keys.Except(OfTeam1).Select(key => _client.PutAsync(key, Bytes("w"))));
        var sick = await impatient.PutAsync(OfTeam1[0], Bytes("w"));
        var listing = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => impatient.ListAsync("k/"));

        Assert.All(healthy, outcome => Assert.IsType<Outcome.Applied>(outcome));
        Assert.IsType<Outcome.Unavailable>(sick);
        Assert.Contains("shard 1 (replicas 3, 4, 5)", $"{sick}", StringComparison.OrdinalIgnoreCase);
        Assert.Contains("shard 1 (replicas 3, 4, 5)", listing.Message, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task A_listing_that_may_leave_out_a_silent_team_has_the_keys_of_the_other_and_says_so()
    {
        await FillAsync();
        _stores[3].Down = _stores[4].Down = true;
        var reasons = new List<string>();

        var page = await _client.ListAsync(new ListQuery("k/") { OnSilentTeam = reasons.Add });

        Assert.Equal(Keys.Except(OfTeam1), page.Registers.Select(register => register.Key));
        Assert.Contains("shard 1", Assert.Single(reasons), StringComparison.Ordinal);
        _stores[0].Down = _stores[1].Down = true;
        await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => _client.ListAsync(new ListQuery("k/") { OnSilentTeam = reasons.Add }));
    }

    // Rules P4, P6 and P8
    [Fact]
    public async Task What_was_erased_at_the_taker_stays_away_when_its_partition_returns()
    {
        await FillAsync();
        var gone = OfTeam1[0];
        await HandOverAsync(taker: 0);
        var last = Assert.IsType<Outcome.Applied>(await _client.DeleteAsync(gone)).ETag.Version;
        await EraseAsync();

        Assert.Equal(Keys.Except([gone]), await ListAsync());
        await Assert.ThrowsAsync<ArgumentException>(() => HandOverAsync(taker: 1));
        await TakeAsync(new HealingStep.Clean("A test."));
        Assert.All(_stores[3..], store => Assert.Equal(0, store.Inner.Count));
        await HandOverAsync(taker: 1);

        Assert.Equal(Keys.Except([gone]), await ListAsync());
        Assert.True(Assert.IsType<Outcome.Applied>(await NewClient().PutAsync(gone, Bytes("v"))).ETag.Version > last);
    }

    // Rule 53
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_purge_waits_for_a_hand_over_and_drops_its_leftovers(bool isLeaving)
    {
        await FillAsync();
        await (isLeaving ? TakeAsync(new HealingStep.Mark([1], "A test.")) : Task.CompletedTask);
        await TakeAsync(new HealingStep.HandOver(Enumerable.Range(0, 4096).ToDictionary(n => n, _ => 0), "A test."));
        var waits = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);

        var purge = new ClusterPurge(NewClient(), new Pace(TimeProvider.System), text => waits.TrySetResult(text))
            .RunAsync(default);
        Assert.Contains("rebalancing", await waits.Task, StringComparison.Ordinal);
        await new MembershipChanges(_client, new MembershipOptions()).FinishAsync(null, default);
        await purge;

        Assert.All(_stores[3..], store => Assert.Equal(0, store.Inner.Count));
        Assert.Equal(Keys, await ListAsync());
    }

    [Fact]
    public async Task Clients_that_count_lose_nothing_while_partitions_move_back_and_forth()
    {
        using var stop = new CancellationTokenSource();
        var counting = Task.WhenAll(Keys[..12].Select(key => Task.Run(async () =>
        {
            var (client, count) = (NewClient(), 0);
            do
            {
                var counted = Assert.IsType<Outcome.Applied>(await client.IncrementAsync(key));
                Assert.Equal(Bytes($"{++count}").ToArray(), counted.Current.Payload.ToArray());
                await Task.Delay(1);
            }
            while (!stop.IsCancellationRequested);
        })));

        for (var round = 0; round < 6; round++)
        {
            await HandOverAsync(taker: round % 2);
            await TakeAsync(new HealingStep.Clean("A test."));
        }

        await stop.CancelAsync();
        await counting;
        Assert.Equal(Keys[..12], await ListAsync());
    }

    [Fact]
    public async Task A_sweep_of_one_team_neither_erases_nor_counts_the_tombstones_of_the_other()
    {
        await FillAsync();
        await Task.WhenAll(Keys.Select(key => _client.DeleteAsync(key)));
        await Wait.UntilAsync(() => _stores.Sum(store => store.Inner.Count) == 3 * Keys.Length);
        await _client.EraseDeletedAsync("k/", TimeSpan.FromDays(1));

        await SweepTeam1Async(TimeSpan.FromDays(1));
        var counted = _client.Sweeper.Backlog.Tombstones;
        var counts = await SweepTeam1Async(TimeSpan.Zero);

        Assert.Equal((OfTeam1.Length, OfTeam1.Length), (counted, counts.Erased + counts.Incomplete));
        Assert.All(_stores[..3], store => Assert.Equal(Keys.Length - OfTeam1.Length, store.Inner.Count));

        Task<ErasureCounts> SweepTeam1Async(TimeSpan age) =>
            _client.Sweeper.EraseDeletedAsync("k/", age, TimeSpan.Zero, static team => team.Holder.Team == 1, default);
    }

    private RegisterClient NewClient(TimeSpan? timeout = null) => new(
        _first,
        stripes: 1,
        (_, _) => [.. _stores],
        static _ => 0,
        options: new RegisterClientOptions { Timeout = timeout ?? TimeSpan.FromMinutes(1) });

    private async Task FillAsync() => Assert.All(
        await Task.WhenAll(Keys.Select(key => _client.PutAsync(key, Bytes("v")))),
        outcome => Assert.IsType<Outcome.Applied>(outcome));

    private async Task EraseAsync()
    {
        for (var erased = 0L; erased == 0;)
        {
            erased = (await _client.EraseDeletedAsync("k/", TimeSpan.Zero)).Erased;
        }
    }

    private async Task<List<RegisterKey>> ListAsync()
    {
        var listed = new List<RegisterKey>();
        RegisterKey? after = null;
        do
        {
            var page = await _client.ListAsync("k/", after, limit: 7);
            listed.AddRange(page.Registers.Select(register => register.Key));
            after = page.Next;
        }
        while (after is not null);
        return listed;
    }

    /// <summary>Gives all partitions to one team.</summary>
    private async Task HandOverAsync(int taker)
    {
        await TakeAsync(
            new HealingStep.HandOver(Enumerable.Range(0, 4096).ToDictionary(n => n, _ => taker), "A test."));
        await new MembershipChanges(_client, new MembershipOptions { PageSize = 7 }).FinishAsync(null, default);
    }

    private async Task TakeAsync(HealingStep step)
    {
        var record = await new MembershipChanges(_client, new MembershipOptions()).ReadAsync(default);
        await new TeamCommands(_client, _ => null, "a test").TakeAsync(step, new HealingView(record, [], []), default);
    }
}
