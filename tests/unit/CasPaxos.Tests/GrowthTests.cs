using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using static CasPaxos.Tests.Make;
using static CasPaxos.Tests.MakeTeams;

namespace CasPaxos.Tests;

/// <summary>How the planner grows, balances and drains (rule P11).</summary>
public sealed class GrowthTests
{
    private static readonly Wishes Grow = new(MayGrow: true, []);
    private static readonly Configuration Unequal = Grown(3).AddTeams([[Store(1), Store(2), Store(3)]]);

    [Fact]
    public void Spares_form_a_team_only_with_consent_and_the_kept_ones_stay()
    {
        var view = View(Grown(1), Spares("a", "b", "c", "a", "b", "c"));

        Assert.Null(Plan(view, Grow with { MayGrow = false }));
        Assert.Equal([["s0", "s1", "s2"], ["s3", "s4", "s5"]], Teams(Plan(view, Grow)));
        Assert.Single(Teams(Plan(view, Grow with { SparesKept = 1 })));
    }

    [Fact]
    public void A_new_team_is_in_as_many_zones_as_home()
    {
        Assert.Contains("in 3 zones", Why(Plan(View(Grown(1), Spares("a", "a", "b")), Grow)), StringComparison.Ordinal);
        Assert.Equal([["s0", "s2", "s3"]], Teams(Plan(View(Grown(1), Spares("a", "a", "b", "c")), Grow)));
    }

    [Fact]
    public void No_team_is_formed_while_a_spare_is_starting()
    {
        var spares = Spares("a", "b", "c");
        spares[1] = spares[1] with { MayFormTeam = false };

        Assert.Contains("still starting", Why(Plan(View(Grown(1), spares), Grow)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_fourth_team_gets_a_quarter_and_nothing_else_moves()
    {
        var takers = Assert.IsType<HealingStep.HandOver>(Plan(View(Unequal), Grow)).Takers;
        var after = Unequal.BeginHandOver(takers).Finish(default);

        Assert.Equal(Enumerable.Repeat(3, 1024), takers.Values);
        Assert.Equal([1024, 1024, 1024, 1024], Enumerable.Range(0, 4).Select(after.Map!.CountOf));
        Assert.IsType<HealingStep.Clean>(Plan(View(after), Grow));
    }

    [Theory]
    [InlineData(false, 1_000_000, "down, behind or unwell")]
    [InlineData(true, 100, "would fill over 70 %")]
    public void A_team_that_is_unwell_or_too_small_takes_nothing(bool isWell, long free, string why)
    {
        var view = View(Unequal);
        view = view with { Members =
            [.. view.Members.SkipLast(1), view.Members[^1] with { IsWell = isWell, FreeBytes = free }] };

        Assert.Contains(why, Why(Plan(view, Grow)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("n4", 1, "")]
    [InlineData("n4", 0, "1")]
    [InlineData("n6 n7 n8", 3, "2")]
    [InlineData("n0 n3 n6", 0, "2")]
    [InlineData("n0 n1 n2 n3 n4 n5", 0, "1 2")]
    [InlineData("n0 n1 n2 n3 n4 n5 n6", 0, null)]
    public void Draining_uses_spares_and_else_dissolves_teams(string nodes, int spares, string? leaving)
    {
        var chosen = Growth.ChooseLeaving(Grown(3), nodes.Split(' '), spares);

        Assert.Equal(leaving, chosen is null ? null : string.Join(' ', chosen.Order()));
    }

    [Fact]
    public void A_hand_over_is_taken_back_when_a_dead_member_is_due_for_its_replacement()
    {
        var planner = new ClusterPlanner(TimeSpan.FromMinutes(10));
        var view = View(Grown(3).Hand(taker: 1, Grown(3).KeysOf(team: 0, 1)), Spares("a"), 6);

        var steps = Enumerable.Range(0, 400).Select(look => planner.Plan(view, Grow, TimeSpan.FromSeconds(2 * look)));

        Assert.InRange(steps.TakeWhile(step => step is not HealingStep.TakeBack).Count(), 300, 305);
    }

    [Fact]
    public void A_replacement_in_a_team_that_has_lost_its_quorum_does_not_keep_another_team_from_healing()
    {
        var planner = new ClusterPlanner(TimeSpan.FromMinutes(1));
        var view = View(Grown(4).BeginChange(Store(1), removed: 3), Spares("a"), 3, 4, 6);
        view = view with { Record = new(view.Record.Configuration, new ChangeProgress(Id(500), HealingPlanner.Name)) };

        var steps = Enumerable.Range(0, 40).Select(look => planner.Plan(view, Grow, TimeSpan.FromSeconds(2 * look)));

        Assert.StartsWith("Replica 6 has not served", Assert.IsType<HealingStep.TakeBack>(steps.ToList()[^1]).Why);
    }

    [Theory]
    [InlineData(HealingPlanner.Name, 0, nameof(HealingStep.TakeBack))]
    [InlineData(HealingPlanner.Name, 1, null)]
    [InlineData("ada", 0, nameof(HealingStep.Warn))]
    public void A_replacement_without_progress_makes_way_for_the_next_team(string by, int pace, string? expected)
    {
        var planner = new ClusterPlanner(TimeSpan.FromMinutes(1));
        var joint = Grown(4).BeginChange(Store(1), removed: 3);
        HealingView ViewAt(int look) =>
            View(joint, Spares("a"), 3, 6) with { Record = new(joint, new(Id(500), by, Rewritten: pace * look)) };

        var steps = Enumerable.Range(0, 12)
            .Select(look => planner.Plan(ViewAt(look), Grow, TimeSpan.FromSeconds(10 * look))).ToList();
        var next = planner.Plan(View(joint.Abort(), Spares("a"), 3, 6), Grow, TimeSpan.FromSeconds(120));

        Assert.DoesNotContain(steps[..9], step => step is HealingStep.TakeBack);
        Assert.Equal(expected, steps[^1]?.GetType().Name);
        Assert.Equal(6, Assert.IsType<HealingStep.Replace>(next).Slot);
    }

    [Fact]
    public void A_dead_team_without_partitions_is_named_and_does_not_keep_home_from_healing()
    {
        var planner = new ClusterPlanner(TimeSpan.FromSeconds(30));
        var formed = Grown(1).AddTeams([[Store(1), Store(2), Store(3)]]);
        var view = View(formed, Spares("c"), 2, 3, 4, 5);

        var first = planner.Plan(view, Grow, TimeSpan.Zero);
        var later = planner.Plan(view, Grow, TimeSpan.FromSeconds(30));

        Assert.Contains("drain --team 1", Why(first), StringComparison.Ordinal);
        Assert.Equal(2, Assert.IsType<HealingStep.Replace>(later).Slot);
    }

    [Fact]
    public void A_spare_without_room_for_its_share_forms_no_team()
    {
        var spares = Spares("a", "b", "c");
        spares[1] = spares[1] with { FreeBytes = 700 };

        Assert.Contains("s1 has less", Why(Plan(View(Grown(1), spares), Grow)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_new_member_whose_disk_fills_makes_way_for_another_spare()
    {
        var planner = new ClusterPlanner(TimeSpan.FromMinutes(10));
        var view = View(Grown(1).BeginChange(Store(1), removed: 2), Spares("c"), 2);
        view = new(
            new(view.Record.Configuration, new ChangeProgress(Id(500), HealingPlanner.Name)),
            [.. view.Members.SkipLast(1), view.Members[^1] with { IsWell = false }],
            view.Empty);

        Assert.Null(planner.Plan(view, Grow, TimeSpan.Zero));
        Assert.IsType<HealingStep.TakeBack>(planner.Plan(view, Grow, TimeSpan.FromSeconds(30)));
    }

    private static HealingStep? Plan(HealingView view, Wishes wishes) =>
        Growth.Plan(view, wishes, mayShareMachine: false);

    private static string Why(HealingStep? step) => Assert.IsType<HealingStep.Warn>(step).Why;

    private static IEnumerable<string[]> Teams(HealingStep? step) =>
        Assert.IsType<HealingStep.Form>(step).Teams.Select(team => team.ToArray());

    private static EmptyNode[] Spares(params string[] zones) =>
        [.. zones.Select((zone, number) => new EmptyNode($"s{number}", zone, 1_000_000, true) { MayFormTeam = true })];

    private static HealingView View(Configuration now, EmptyNode[]? spares = null, params int[] down) => new(
        new ConfigurationRecord(now, now.IsJoint ? new ChangeProgress(Id(500), "ada") : null),
        [
            .. now.All.ToList().Select(slot => new MemberReport(slot, IsNode: true, Serves: !down.Contains(slot))
            {
                IsWell = !down.Contains(slot),
                Zone = $"{"abc"[slot % 3]}",
                Bytes = 1000,
                FreeBytes = 1_000_000,
            }),
        ],
        spares ?? []);
}
