using CasPaxos.Orleans.Health;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Orleans.Tests;

/// <summary>The rule that tells whether one more node may stop.</summary>
public sealed class MayStopTests
{
    /// <summary>A slot serves (s), serves with a warning (w), or is down (d).</summary>
    [Theory]
    [InlineData("s", 1, 1, false)]
    [InlineData("sss", 2, 2, true)]
    [InlineData("ssd", 2, 2, false)]
    [InlineData("ssw", 2, 2, false)]
    [InlineData("sss", 3, 1, false)]
    [InlineData("ssssd", 3, 3, true)]
    [InlineData("ssswd", 3, 3, false)]
    [InlineData("ssssd", 2, 4, false)]
    public void A_node_may_stop_if_a_quorum_without_warnings_remains(string slots, int prepare, int accept, bool may)
    {
        var status = new ServiceStatus
        {
            ClusterId = Guid.NewGuid(),
            Epoch = 1,
            PrepareQuorum = prepare,
            AcceptQuorum = accept,
            Silos = [],
            Slots =
            [
                .. slots.Select(static (slot, i) => new SlotStatusInfo(i, slot == 'd' ? "away" : null, 1, "", 0, 0, [])
                {
                    Store = new(0, 0, 0, default, default, 1) { Warning = slot == 'w' ? "almost full" : null },
                }),
            ],
        };

        Assert.Equal((may, may), (status.MayStop, ServiceHealth.Of(status).MayStop));
        Assert.Equal(may, status.WithoutPlaces().MayStop);
        Assert.False((status with { IsChanging = true }).MayStop);
    }

    [Theory]
    [InlineData("2111", "ssss", true, true)]
    [InlineData("2111", "ssdd", true, false)]
    [InlineData("2111", "ddss", false, false)]
    [InlineData("3111", "ssss", true, false)]
    [InlineData("22221", "ssssd", true, true)]
    [InlineData("111311", "ssssss", true, false)]
    [InlineData("311111", "sddsss", true, false)]
    public async Task With_weights_the_votes_decide(string weights, string slots, bool hasQuorum, bool may)
    {
        List<Guid> stores = [.. slots.Select(static _ => Guid.NewGuid())];
        var configuration = Weighing.FirstWeights.Apply(
            slots.Length == 6
                ? Partitions.MapChanges.Plan(Guid.NewGuid(), stores.ConvertAll(static one => new Member(one)), teams: 2)
                : Configuration.Majority(Guid.NewGuid(), 1, stores),
            [.. weights.Select(static weight => weight - '0')]);

        var status = await SlotLooks.AskAsync(
            configuration, slot => Task.FromResult(SlotStatusInfo.Of(slot, new(slots[slot] == 'd' ? "away" : null))));

        Assert.Equal((hasQuorum, may), (status.HasQuorum, status.MayStop));
        Assert.Equal(status.StopObstacle, StopRule.FindObstacle(status.Slots.Select(SlotHealth.Of), configuration));
    }

    [Fact]
    public async Task During_a_change_of_the_weights_the_new_ones_alone_are_no_quorum()
    {
        var first = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()]);

        var status = await SlotLooks.AskAsync(
            first.BeginWeighing([3, 1, 1]),
            slot => Task.FromResult(SlotStatusInfo.Of(slot, new(slot > 0 ? "away" : null))));

        Assert.False(status.HasQuorum);
    }

    [Fact]
    public async Task A_slot_that_never_answers_does_not_hide_the_quorum_of_the_others()
    {
        var configuration = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()]);
        var serving = Task.FromResult(new SlotStatus(Problem: null));
        Task<SlotStatus>[] answers = [serving, new TaskCompletionSource<SlotStatus>().Task, serving];

        var health = ServiceHealth.Of(await SlotLooks.AskAsync(
            configuration,
            [.. answers.Select(static answer => new OpenedSlot(new MemoryAcceptor(), Guid.Empty, true, _ => answer))],
            HealthLooks.SlotPatience,
            CancellationToken.None));

        Assert.True(health is { HasQuorum: true, IsDegraded: true, MayStop: false }, $"{health}");
        Assert.Equal([true, false, true], health.Slots.Select(static slot => slot.Reachable));
    }
}
