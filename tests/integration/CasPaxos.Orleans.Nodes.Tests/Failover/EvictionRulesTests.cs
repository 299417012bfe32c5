using CasPaxos.Orleans.Failover;

namespace CasPaxos.Orleans.Nodes.Tests.Failover;

/// <summary>The cases of rules F5 to F7 that the simulation lacks.</summary>
public sealed class EvictionRulesTests
{
    private static readonly DateTime Now = DateTime.UnixEpoch.AddDays(1);

    [Theory]
    [InlineData(30, true)]
    [InlineData(38, false)]
    public void The_time_between_two_heartbeats_is_no_sign_of_death(int silence, bool stays)
    {
        var facts = Case(living: 2, evicted: 1) with
        {
            PortRefuses = true,
            StoredHeartbeatPeriod = TimeSpan.FromSeconds(30),
            Observed = new() { Silence = TimeSpan.FromSeconds(silence) },
        };

        Assert.Equal(stays ? EvictionObstacle.MassEviction : null, EvictionRules.FindObstacle(facts));
    }

    [Fact]
    public void The_restart_of_another_silo_replaces_no_evicted_one()
    {
        var left = new SiloRow("left", default, IsGone: true, LeftAt: Now.AddSeconds(-20));
        var joined = new SiloRow("joined", Now.AddSeconds(-10), IsGone: false);

        Assert.Equal(EvictionObstacle.MassEviction, EvictionRules.FindObstacle(Case(3, evicted: 2, left, joined)));
        Assert.Null(EvictionRules.FindObstacle(Case(4, evicted: 2, joined)));
    }

    [Fact]
    public void Silos_that_leave_in_order_after_an_eviction_are_no_mass_eviction()
    {
        var left = Enumerable.Range(0, 25)
            .Select(static one => new SiloRow($"left {one}", default, IsGone: true, LeftAt: Now.AddSeconds(-20)));

        Assert.Null(EvictionRules.FindObstacle(Case(living: 2, evicted: 1, [.. left])));
        Assert.Null(EvictionRules.FindObstacle(Case(living: 2, evicted: 1, new SiloRow("leaving", default, true))));
    }

    [Theory]
    [InlineData(15, 16, true)]
    [InlineData(15, 17, false)]
    [InlineData(60, 61, true)]
    [InlineData(60, 62, false)]
    public void Refusals_without_a_closed_connection_wait_for_the_pause_limit(int limit, int silence, bool stays)
    {
        var facts = Case(living: 3, evicted: 0) with
        {
            Cause = EvictionCause.Votes,
            PortRefuses = true,
            PauseLimit = TimeSpan.FromSeconds(limit),
            Observed = new() { Silence = TimeSpan.FromSeconds(silence) },
        };

        Assert.Equal(stays ? EvictionObstacle.PauseLimit : null, EvictionRules.FindObstacle(facts));
        Assert.Null(EvictionRules.FindObstacle(facts with { HasClosed = true }));
    }

    [Theory]
    [InlineData(16, true)]
    [InlineData(17, false)]
    public void A_joining_silo_waits_for_the_pause_limit_although_all_heartbeats_are_stale(int silence, bool stays)
    {
        var facts = Case(living: 2, evicted: 1) with
        {
            Cause = EvictionCause.Votes,
            IsLeftOver = true,
            StoredHeartbeatPeriod = TimeSpan.FromSeconds(30),
            Observed = new() { Silence = TimeSpan.FromSeconds(silence) },
        };

        Assert.Equal(stays ? EvictionObstacle.PauseLimit : null, EvictionRules.FindObstacle(facts));
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public void The_vote_of_an_intermediary_alone_is_no_request(int secondsBefore, bool isVote)
    {
        var entry = new MembershipEntry();
        entry.AddSuspector(SiloAddress.FromParsableString("127.0.0.1:1@1"), Now.AddSeconds(-secondsBefore));
        entry.AddSuspector(SiloAddress.FromParsableString("127.0.0.1:2@1"), Now);

        Assert.Equal(isVote ? EvictionCause.Votes : EvictionCause.Request, Eviction.CauseOf(entry));
    }

    [Fact]
    public void Twenty_evictions_protect_a_cluster_of_any_size()
    {
        Assert.Null(EvictionRules.FindObstacle(Case(living: 300, evicted: 19)));
        Assert.Equal(EvictionObstacle.MassEviction, EvictionRules.FindObstacle(Case(living: 300, evicted: 20)));
    }

    private static EvictionCase Case(int living, int evicted, params SiloRow[] more) => new(
        "0",
        EvictionCause.Request,
        [
            .. Enumerable.Range(0, living).Select(static one => new SiloRow($"{one}", default, IsGone: false)),
            .. Enumerable.Range(living, evicted)
                .Select(static one => new SiloRow($"{one}", default, IsGone: true, Now.AddMinutes(-1))),
            .. more,
        ],
        SlotSurvey.Empty,
        Now);
}
