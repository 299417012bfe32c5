using CasPaxos.Changes;
using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Registers.Tests;

/// <summary>The rate of a command outlasts its hand-over, until the growing or draining has ended.</summary>
public sealed class InheritedRateTests
{
    private static readonly Dictionary<int, int> AllToHome = Enumerable.Range(0, 4096).ToDictionary(n => n, _ => 0);
    private static readonly ChangeProgress Slowly = new(Guid.NewGuid(), "an operator") { RegistersPerSecond = 7 };

    private static readonly Configuration Balanced = MapChanges.Plan(
        Guid.NewGuid(), [.. Enumerable.Range(0, 6).Select(n => new Member(Guid.NewGuid(), $"http://n{n}"))], teams: 2);

    private static readonly HealingRecord Draining = new() { Draining = ["http://n3", "http://n4", "http://n5"] };

    private static readonly ConfigurationRecord Moving =
        new(Balanced.MarkLeaving([1]).BeginHandOver(AllToHome), Slowly);

    [Theory]
    [InlineData(HealingPlanner.Name, 7)]
    [InlineData("an operator", null)]
    public void Only_an_operator_ends_the_rate_by_taking_the_hand_over_back(string by, int? kept)
    {
        var learned = Draining.FollowRate(ViewOf(Moving));
        var back = Moving.Abort();

        var later = learned.FollowRate(
            ViewOf(back.After(Moving, new(back.Configuration.Epoch, default, by, MemberCommands.TakenBack))));

        Assert.Equal(7, learned.Rate?.RegistersPerSecond);
        Assert.Equal(kept, later.Rate?.RegistersPerSecond);
    }

    [Fact]
    public void The_rate_ends_when_nothing_is_left_to_move() =>
        Assert.Null(new HealingRecord { Rate = new(7, Balanced.Epoch) }.FollowRate(ViewOf(new(Balanced))).Rate);

    [Fact]
    public void The_rate_ends_with_a_cancelled_drain_even_if_a_silo_takes_its_hand_over_back()
    {
        var cancelled = Draining.WithRateOf(Moving) with { Draining = [] };

        Assert.NotNull(cancelled.Rate);
        Assert.Null(cancelled.FollowRate(ViewOf(Moving)).Rate);
    }

    [Fact]
    public void An_outdated_view_neither_ends_nor_changes_the_rate()
    {
        var raised = Draining.WithRateOf(Moving with { Change = Slowly with { RegistersPerSecond = 9 } });

        Assert.Equal(9, raised.FollowRate(ViewOf(Moving)).Rate?.RegistersPerSecond);
        Assert.Equal(raised.Rate, (raised with { Draining = [] }).FollowRate(ViewOf(new(Balanced))).Rate);
    }

    [Fact]
    public void The_rate_of_a_replacement_is_not_inherited()
    {
        var replacing = new ConfigurationRecord(Balanced).Begin(Slowly, new Member(Guid.NewGuid()), removed: 2);

        Assert.Null(new HealingRecord().FollowRate(ViewOf(replacing)).Rate);
    }

    [Fact]
    public async Task A_new_rate_is_stored_at_once_because_its_hand_over_may_end_before_a_silo_looks()
    {
        var client = new RegisterClient(
            Balanced, [.. Balanced.Incarnations.Select(id => new MemoryAcceptor(id, Balanced))]);
        var commands = new MembershipChanges(client, new MembershipOptions()).Commands;
        var begun = await commands.RecordAsync(
            static now => new(now.Configuration.BeginHandOver(AllToHome), Slowly), "a test", "begun", default);

        await commands.SetRateAsync(begun, 9, default);

        Assert.Equal(new(9, begun.Configuration.Epoch), (await HealingRecord.ReadAsync(client, default)).Rate);
    }

    [Fact]
    public async Task The_rate_of_a_replacement_is_set_although_the_record_of_self_healing_is_unreadable()
    {
        var added = new Member(Guid.NewGuid());
        var stores = Balanced.Incarnations.ToDictionary(static id => id, static id => new MemoryAcceptor(id, Balanced));
        stores[added.Incarnation] = new(added.Incarnation);
        var client = new RegisterClient(
            Balanced, stripes: 1, (members, _) => [.. members.Incarnations.Select(id => stores[id])], static _ => 0);
        var commands = new MembershipChanges(client, new MembershipOptions()).Commands;
        var begun = await commands.RecordAsync(
            now => now.Begin(Slowly, added, removed: 2), "a test", "begun", default);
        await client.Slots.ExecuteOrThrowAsync(SystemKeys.Healing, new Change.Put("newer"u8.ToArray()), default);
        await Assert.ThrowsAsync<InvalidOperationException>(() => HealingRecord.ReadAsync(client, default));

        var paced = await commands.SetRateAsync(begun, 9, default);

        Assert.Equal(9, paced.Change?.RegistersPerSecond);
    }

    private static HealingView ViewOf(ConfigurationRecord record) => new(
        record, [.. record.Configuration.All.ToList().Select(static slot => new MemberReport(slot, true, true))], []);
}
