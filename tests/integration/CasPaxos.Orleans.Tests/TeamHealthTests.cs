using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Overviews;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing.Clocks;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace CasPaxos.Orleans.Tests;

/// <summary>Quorums are judged team by team. In the texts of slots, each serves (s) or is down (d).</summary>
public sealed class TeamHealthTests
{
    [Theory]
    [InlineData("ssssss", 2048, 0, HealthStatus.Healthy, "All replicas serve. One more node may stop.")]
    [InlineData(
        "dssdss", 2048, 0, HealthStatus.Degraded, "Shard 1 is degraded: 2 of its replicas 3, 4, 5 serve. Replica 0")]
    [InlineData(
        "dssdds", 1024, 0, HealthStatus.Degraded, ": Shard 1 has no quorum: 1 of its replicas 3, 4, 5 serves. 25")]
    [InlineData("ddssss", 1024, 0, HealthStatus.Degraded, "75.0 % of the registers cannot be read or changed, no silo")]
    [InlineData("sssddd", 0, 2048, HealthStatus.Degraded, "0 of its replicas 3, 4, 5 serve. 50.0 % of the registers")]
    [InlineData("sssddd", 0, 0, HealthStatus.Degraded, "0 of its replicas 3, 4, 5 serve. Replica 3")]
    [InlineData("ddssss", 0, 2048, HealthStatus.Unhealthy, "Shard 0 has no quorum")]
    [InlineData("ddsdds", 2048, 0, HealthStatus.Unhealthy, "Shard 1 has no quorum")]
    public async Task A_sick_team_is_named_and_a_silo_is_ready_while_it_can_serve_any_registers(
        string slots, int partitions, int taking, HealthStatus expected, string text)
    {
        var health = ServiceHealth.Of(StatusOf(slots, partitions, taking));
        var time = new ManualClock();
        using var looks = new HealthLooks(new HealthSources([new Source(health)]), time);
        var check = new ReadinessCheck(looks, [], time);

        var result = await check.CheckHealthAsync(new() { Registration = new("ready", check, null, null) });

        Assert.Equal(expected, result.Status);
        Assert.Contains(text, result.Description);
        Assert.Equal(expected == HealthStatus.Healthy, health.MayStop);
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(4)]
    public async Task No_node_may_stop_if_one_team_has_no_reserve(int down)
    {
        var teams = Partitions.MapChanges.Plan(
            Guid.NewGuid(), [.. Enumerable.Range(0, 6).Select(_ => new Member(Guid.NewGuid()))], teams: 2);
        var slots = StatusOf(down < 0 ? "ssssss" : "ssssds", 2048, 0).Slots;

        var status = await SlotLooks.AskAsync(teams, slot => Task.FromResult(slots[slot]));

        Assert.False(status.IsChanging);
        Assert.Equal(down < 0, status.MayStop);
    }

    [Fact]
    public void The_leaving_and_the_joining_member_are_no_quorum_together()
    {
        var joint = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()])
            .BeginChange(new Member(Guid.NewGuid()), removed: 0);
        TeamStatusInfo[] teams = [new(0, [0, 1, 2, 3], 2, 4096), new(1, [4, 5, 6], 2, 0)];

        var home = TeamHealth.Of(teams, StatusOf("sdds").Slots.Select(SlotHealth.Of), joint)![0];

        Assert.Equal((2, -1, false), (home.Serving, home.Margin, home.HasQuorum));
    }

    [Fact]
    public void One_team_is_not_shown_even_if_the_cluster_had_more()
    {
        var status = StatusOf("sss") with { Teams = [new(0, [0, 1, 2], 2, 4096)] };

        Assert.Null(ServiceHealth.Of(status).Teams);
        Assert.DoesNotContain("Shard", OverviewOf(status).SlotColumns);
        Assert.Equal(["Replica 0", "Replica 1", "Replica 2"], Destination.Of(OverviewOf(status)).Select(to => to.Name));
    }

    [Fact]
    public void Top_receives_the_teams_and_shows_the_ways_of_a_silo_by_team()
    {
        var cluster = Documents.Read<Overview>(Documents.Write(OverviewOf(StatusOf("sssdds"))))!;

        Assert.StartsWith("Degraded: 4 of 6 replicas serve", cluster.Summary);
        Assert.Equal(["1 of 3", "50.0 %"], Overview.FiguresOf(cluster.Teams![1])[..2]);
        Assert.Equal(["1", "rack-2"], cluster.FiguresOf(cluster.Slots[5])[..2]);
        Assert.Equal(
            [("Shard 0", "serves", "2.0 ms, acceptor here"), ("Shard 1", "no quorum", "replicas 3, 4 unusable")],
            Destination.Of(cluster).Select(to => (to.Name, to.State, to.Describe(cluster.Silos[0])!)));
    }

    [Fact]
    public void Only_admins_see_zones()
    {
        var status = StatusOf("ssssss");

        Assert.Equal(["rack-0", "rack-1", "rack-2"], OverviewOf(status).Teams![1].Zones);
        Assert.All(
            new object[] { status.WithoutPlaces(), OverviewOf(status).WithoutPlaces() },
            static shown => Assert.Equal(-1, Documents.Write(shown).AsSpan().IndexOf("rack-"u8)));
    }

    private static ServiceStatus StatusOf(string slots, int partitions = 2048, int taking = 0) => new()
    {
        ClusterId = Guid.NewGuid(),
        Epoch = 1,
        PrepareQuorum = 2,
        AcceptQuorum = 2,
        Silos = [],
        Teams =
        [
            new(0, [0, 1, 2], 2, 4096 - partitions) { Giving = taking },
            new(1, [3, 4, 5], 2, partitions) { Taking = taking },
        ],
        Slots =
        [
            .. slots.Select(static (slot, i) => new SlotStatusInfo(i, slot == 'd' ? "away" : null, 1, "", 0, 0, [])
            {
                Store = slot == 'd' ? null : new(0, 0, 0, default, default, 1) { Zone = $"rack-{i % 3}" },
            }),
        ],
    };

    /// <summary>Its only silo has the acceptor of slot 0, and needs as many milliseconds as a slot's number.</summary>
    private static Overview OverviewOf(ServiceStatus status) => new(
        status.Epoch,
        HasQuorum: status.Slots.All(static slot => slot.Serves),
        [new("a", "active", null, [.. status.Slots.Select(one => new Way(
            one.Slot, one.Serves ? one.Slot : null, HasAcceptor: one.Slot == 0))])],
        [.. status.Slots.Select(one => new SlotView(one.Slot, default, null, one.Problem, 1, 0, 0, 0)
        {
            Store = one.Store,
        })],
        [],
        [],
        Change: null,
        VerifiedAt: null)
    {
        Teams = ServiceHealth.Of(status).Teams,
    };

    private sealed class Source(RegisterHealth health) : IHealthSource
    {
        public string Name => ServiceHealth.ServiceName;

        public Task<RegisterHealth> AskAsync(CancellationToken cancellationToken) => Task.FromResult(health);
    }
}
