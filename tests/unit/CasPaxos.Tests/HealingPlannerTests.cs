using CasPaxos.Healing;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Tests;

/// <summary>Rules M12 and M16, and T-M6. The members are in the zones of their names.</summary>
public sealed class HealingPlannerTests
{
    private static readonly TimeSpan ReplaceAfter = TimeSpan.FromMinutes(10);

    private readonly HealingPlanner _planner = new(ReplaceAfter);
    private ConfigurationRecord _record = Of("a0", "b0", "c0");
    private TimeSpan _now;

    [Fact]
    public void A_dead_member_is_replaced_after_its_time_by_a_spare_in_a_zone_without_members()
    {
        EmptyNode[] spares = [Spare("a1"), Spare("c1"), Spare("d1")];

        Assert.Null(LookFor(seconds: 600, down: ["c0"], spares));
        Assert.Equal(
            new HealingStep.Replace(2, "c1", "Replica 2 has not served for 10 min."),
            LookFor(10, down: ["c0"], spares));
    }

    [Fact]
    public void A_member_that_answers_once_gets_its_full_time_again()
    {
        LookFor(seconds: 590, down: ["c0"], Spare("c1"));
        LookFor(seconds: 10, down: [], Spare("c1"));

        Assert.Null(LookFor(seconds: 590, down: ["c0"], Spare("c1")));
    }

    [Fact]
    public void An_empty_node_is_filled_at_its_own_address_and_no_spare_is_used()
    {
        EmptyNode[] empty = [Spare("b1"), Spare("b0") with { IsSpare = false }];
        LookFor(seconds: 600, down: ["b0"], Spare("b1"));

        Assert.Null(LookFor(seconds: 20, down: ["b0"], empty));
        Assert.Equal(
            new HealingStep.Replace(1, "b0", "The node of replica 1 has returned with an empty store."),
            LookFor(seconds: 10, down: ["b0"], empty));
    }

    [Theory]
    [InlineData("a0", "b0")]
    [InlineData("a0", "b0", "c0")]
    public void Empty_disks_of_a_majority_begin_nothing(params string[] wiped) =>
        Assert.Null(LookFor(seconds: 3_600, wiped, [.. wiped.Select(Spare), Spare("d1")]));

    [Fact]
    public void Without_a_spare_that_has_room_and_a_machine_of_its_own_the_operators_are_told() => Assert.Equal(
        new HealingStep.Warn(
            "Replica 0 has not served for 10 min, and no spare on another machine has room for 2 MiB. " +
            "Start that node again, or start a spare."),
        LookFor(610, down: ["a0"], Spare("a1") with { FreeBytes = 1 << 20 }, Spare("b1") with { Machine = "b0" }));

    [Fact]
    public void A_spare_that_was_refused_lets_the_next_one_try()
    {
        LookFor(seconds: 610, down: ["c0"], Spare("c1"), Spare("d1"));
        _planner.Postpone("c1");

        Assert.Equal("d1", Assert.IsType<HealingStep.Replace>(LookFor(10, ["c0"], Spare("c1"), Spare("d1"))).Address);
    }

    [Fact]
    public void Two_members_of_one_zone_are_separated_as_soon_as_a_spare_makes_that_possible()
    {
        _record = Of("a0", "a1", "b0");

        Assert.Null(LookFor(seconds: 3_600, down: [], Spare("b1")));
        var step = Assert.IsType<HealingStep.Replace>(LookFor(seconds: 610, down: [], Spare("b1"), Spare("c1")));
        Assert.Equal((1, "c1"), (step.Slot, step.Address));
    }

    [Fact]
    public void A_team_with_weights_keeps_its_zones_and_its_heavy_member_alone_can_heal_it()
    {
        _record = new(Weighing.FirstWeights.Apply(Of("a0", "a1", "b0").Configuration, [3, 1, 1]));

        Assert.Null(LookFor(seconds: 3_600, down: [], Spare("c1")));
        Assert.Null(LookFor(seconds: 3_600, down: ["a0"], Spare("c1")));
        Assert.IsType<HealingStep.Replace>(LookFor(seconds: 610, down: ["a1", "b0"], Spare("c1")));
    }

    [Theory]
    [InlineData("b0 b1", "a2", null)]
    [InlineData("a1", "b2", null)]
    [InlineData("a1", "a2 b2 c0", "a2")]
    [InlineData("b0", "a2 c0", "c0")]
    public void With_weights_no_replacement_brings_votes_into_another_zone_with_a_quorum(
        string down, string spares, string? chosen)
    {
        _record = new(Weighing.FirstWeights.Apply(
            Of("a0", "a1", "b0").Configuration.BeginChange(new Member(Guid.NewGuid(), "b1")).Finish(default),
            [2, 1, 1, 1]));

        var step = LookFor(seconds: 610, down.Split(' '), [.. spares.Split(' ').Select(Spare)]);

        Assert.NotNull(step);
        Assert.Equal(chosen, (step as HealingStep.Replace)?.Address);
    }

    [Theory]
    [InlineData(HealingPlanner.Name, true)]
    [InlineData("an operator", false)]
    public void Only_its_own_change_is_taken_back_if_the_new_member_dies(string by, bool isTakenBack)
    {
        _record = _record.Begin(new(Guid.NewGuid(), by), new Member(Guid.NewGuid(), "c1"), removed: 2);

        Assert.Equal(isTakenBack, LookFor(seconds: 610, down: ["c0", "c1"]) is HealingStep.TakeBack);
        Assert.Equal(isTakenBack ? 1 : 0, new ChangeStep(_record, default, long.MaxValue).MustHold.Count);
    }

    [Fact]
    public void Only_a_store_that_has_left_this_cluster_is_set_aside()
    {
        var (first, joiner) = (_record.Configuration, Guid.NewGuid());
        var joint = first.BeginChange(new Member(joiner, "c1"), removed: 2);
        var (leaver, last) = (first.Incarnations[2], joint.Finish(default));

        Assert.True(FormerStores.MaySetAside(leaver, first, last));
        Assert.True(FormerStores.MaySetAside(joiner, joint, joint.Abort()));
        Assert.False(FormerStores.MaySetAside(leaver, first, joint));
        Assert.False(FormerStores.MaySetAside(joiner, joint, first));
        Assert.False(FormerStores.MaySetAside(joiner, adopted: null, first));
        Assert.False(FormerStores.MaySetAside(leaver, first, Of("a0", "b0", "c0").Configuration));
    }

    private static ConfigurationRecord Of(params string[] addresses) => new(new Configuration(
        Guid.NewGuid(), 1, addresses.Select(static address => new Member(Guid.NewGuid(), address)), 2, 2));

    private static EmptyNode Spare(string address) => new(address, address[..1], FreeBytes: 1 << 30, IsSpare: true);

    /// <summary>Looks every ten seconds, and returns the last step.</summary>
    private HealingStep? LookFor(int seconds, string[] down, params EmptyNode[] empty)
    {
        var members = _record.Configuration.Members.Select((member, slot) => down.Contains(member.Address)
            ? new MemberReport(slot, IsNode: true, Serves: false)
            {
                Zone = _record.Configuration.IsWeighted ? member.Address![..1] : null,
            }
            : new(slot, IsNode: true, Serves: true)
            {
                IsWell = true, Zone = member.Address![..1], Machine = member.Address, Bytes = 2 << 20,
            });
        var view = new HealingView(_record, [.. members], empty);
        return Enumerable.Range(0, seconds / 10)
            .Select(_ => _planner.Plan(view, _now += TimeSpan.FromSeconds(10))).ToList()[^1];
    }
}
