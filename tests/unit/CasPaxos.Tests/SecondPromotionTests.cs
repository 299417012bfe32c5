using CasPaxos.Rejoining;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>When a standby that was promoted during the rejoin of another replica keeps its rows (rule R7).</summary>
public sealed class SecondPromotionTests
{
    private static readonly SecondPromotion Safe = In(Cluster(3, epoch: 4));

    [Fact]
    public void The_second_database_must_be_a_writable_standby_of_its_replica_that_has_the_fence()
    {
        Assert.True(Safe.IsSafe);

        Assert.False((Safe with { Second = Safe.Second with { Epoch = 4 } }).IsSafe);
        Assert.False((Safe with { Second = Safe.Second with { IsPromoted = false } }).IsSafe);
        Assert.False((Safe with { Second = Safe.Second with { Incarnation = Id(9) } }).IsSafe);
        Assert.False((Safe with { Second = Safe.Second with { ServerProblem = "It is read-only." } }).IsSafe);
        Assert.False((Safe with { Second = With(Safe.Second, RejoinRules.ClaimOf(Safe.Second, Id(9))) }).IsSafe);
    }

    [Fact]
    public void The_first_database_must_prove_that_it_has_never_voted()
    {
        var restarted = Safe.First with { Start = "restart" };
        var stopped = Safe with { First = With(Safe.First, Safe.ClaimOfFirst(Id(8))) };

        Assert.False((Safe with { First = restarted }).IsSafe);
        Assert.False((Safe with { First = With(restarted, RejoinRules.ClaimOf(restarted, Id(8))) }).IsSafe);
        Assert.True(stopped.IsSafe);
        Assert.Equal(Id(8), stopped.ClaimOfFirst(Id(9)).Incarnation);
    }

    [Theory]
    [InlineData(4, true)]
    [InlineData(5, false)]
    public void Every_quorum_since_the_fence_must_have_all_remaining_replicas(int replicas, bool isSafe) =>
        Assert.Equal(isSafe, In(Cluster(replicas, epoch: 4)).IsSafe);

    [Fact]
    public void The_second_database_must_not_meet_every_quorum_alone() =>
        Assert.False(In(Cluster(3, epoch: 4).BeginWeighing([1, 2, 1]).Finish(default)).IsSafe);

    [Fact]
    public void Only_the_second_database_votes_at_once_and_only_in_the_next_epoch()
    {
        var first = With(Safe.First, Safe.ClaimOfFirst(Id(8)));
        var second = With(Safe.Second, Safe.ClaimOfSecond(Id(9)));
        var fence = Safe.Current.Reincarnate((0, Id(8)), (1, Id(9)));

        Assert.True(SecondPromotion.MayVote(fence, 1, second));
        Assert.False(SecondPromotion.MayVote(fence, 0, first with { Epoch = second.Epoch }));
        Assert.False(SecondPromotion.MayVote(fence, 1, second with { Start = "restart" }));
        Assert.False(SecondPromotion.MayVote(Safe.Current.Reincarnate((0, Id(8))), 1, second));
        Assert.False(SecondPromotion.MayVote(Safe.Current.Reincarnate((0, Id(8))).Reincarnate((1, Id(9))), 1, second));
    }

    private static SecondPromotion In(Configuration before)
    {
        var first = new RejoinCandidate(before.ClusterId, before.Incarnations[0], before.Epoch, "first");
        var fence = before.Reincarnate((0, Id(7)));
        var second = new RejoinCandidate(fence.ClusterId, fence.Incarnations[1], fence.Epoch, "second");
        return new(fence, 0, With(first, RejoinRules.ClaimOf(first, Id(7))), 1, second with { IsPromoted = true });
    }

    private static RejoinCandidate With(RejoinCandidate found, RejoinClaim claim) =>
        found with { Incarnation = claim.Incarnation, IsPromoted = false, Claim = claim };
}
