using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Rejoining;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>When a database may rejoin, and what becomes of its rows (rules R1, R2, R3, R4, R5 and R8).</summary>
public sealed class RejoinTests
{
    private static readonly RegisterKey Key = new("r");
    private static readonly ConfigurationRecord Three = new(Cluster(3, epoch: 4));

    private static readonly RejoinCandidate Standby =
        new(Three.Configuration.ClusterId, Three.Configuration.Incarnations[1], Epoch: 3, "start");

    [Fact]
    public void Only_a_writable_database_of_this_very_replica_rejoins()
    {
        Assert.Null(RejoinRules.FindObstacle(Three, 1, Standby));

        AssertObstacle("belongs to cluster", Three, Standby with { ClusterId = Id(5) });
        AssertObstacle("is incarnation", Three, Standby with { Incarnation = Three.Configuration.Incarnations[2] });
        AssertObstacle("knows epoch 5", Three, Standby with { Epoch = 5 });
        AssertObstacle("read-only", Three, Standby with { ServerProblem = "It is read-only." });
        AssertObstacle("being changed", Three.Begin(new(Id(6), "ada"), Store(7)), Standby);
    }

    [Fact]
    public void The_others_must_be_a_quorum_that_meets_every_quorum_and_all_of_them_list()
    {
        AssertObstacle("no quorum", new(Cluster(2, epoch: 4)), Standby);
        AssertObstacle("no quorum", new(Cluster(3, prepare: 3, accept: 1, epoch: 4)), Standby);
        AssertObstacle("no quorum", new(Three.Configuration.BeginWeighing([1, 3, 1]).Finish(default)), Standby);
        Assert.Equal([0, 2, 3, 4], RejoinRules.SourcesOf(Cluster(5), 1).ToList());
    }

    [Fact]
    public void An_unproved_start_of_a_member_needs_proof_also_where_no_rejoin_is_possible()
    {
        Configuration[] all = [Three.Configuration, Cluster(2), Three.Begin(new(Id(6), "ada"), Store(7)).Configuration];

        Assert.All(all, static one => Assert.True(RejoinRules.NeedsProof(one, one.Incarnations[1])));
        Assert.False(RejoinRules.NeedsProof(Three.Configuration, Id(99)));
        Assert.False(RejoinRules.NeedsProof(Cluster(1), Cluster(1).Incarnations[0]));
    }

    [Fact]
    public void A_claim_holds_for_one_start_and_its_successor_fits_before_and_after_its_fence()
    {
        var first = RejoinRules.ClaimOf(Standby, Id(1));
        var claimed = Standby with { Incarnation = Id(1), Claim = first };
        var second = RejoinRules.ClaimOf(claimed with { Start = "restart" }, Id(2));
        var again = claimed with { Incarnation = Id(2), Start = "restart", Claim = second };

        Assert.Same(first, RejoinRules.ClaimOf(claimed, Id(2)));
        Assert.Equal((Id(2), "restart"), (second.Incarnation, second.Start));
        Assert.Null(RejoinRules.FindObstacle(Three, 1, again));
        Assert.Null(RejoinRules.FindObstacle(new(Three.Configuration.Reincarnate((1, Id(1)))), 1, again));
        AssertObstacle("is incarnation", new(Three.Configuration.Reincarnate((1, Id(9)))), again);
    }

    [Fact]
    public void A_fence_changes_only_the_epoch_and_one_incarnation()
    {
        var before = Three.Configuration;

        var fence = before.Reincarnate((1, Id(1)));

        Assert.Equal([before.Incarnations[0], Id(1), before.Incarnations[2]], fence.Incarnations.ToList());
        Assert.Equal((5, before.Halves.Single()), (fence.Epoch, fence.Halves.Single()));
        Assert.True(new StoreState(before.Incarnations[1], before).Adopt(fence).Of(row: null).IsRemoved);
    }

    [Fact]
    public void The_history_keeps_which_replicas_an_epoch_has_fenced_whatever_its_words()
    {
        var fenced = new ConfigurationEvent(4, DateTimeOffset.UnixEpoch, "ada", "any") { Fenced = SlotSet.Of([0, 2]) };

        var read = ConfigurationCodec.Decode(ConfigurationCodec.Encode(Three.After(Three, fenced)));

        Assert.Equal([0, 2], Enumerable.Range(0, 3).Where(slot => read.HasFenced(slot, epoch: 4)));
        Assert.False(read.HasFenced(0, epoch: 3));
    }

    [Fact]
    public void A_row_becomes_the_highest_record_and_the_highest_promise_of_the_others()
    {
        Assert.Equal(new RowStep.Keep(), Decide(Row(5, 7), Row(4, 7), Row(5, 6)));
        Assert.Equal(new RowStep.Copy(B(7), B(5)), Decide(null, Row(4, 7), Row(5, 6)));
        Assert.Equal(new RowStep.Copy(B(7), B(5)), Decide(Row(5, 6), Row(4, 7), Row(5, 6)));
        Assert.Equal(new RowStep.Copy(B(6), B(5)), Decide(Row(9, 9), Row(5, 6)));
        Assert.Equal(new RowStep.Copy(B(6), B(5)), Decide(Row(5, 6, "damaged"), Row(5, 6)));
        Assert.Equal(new RowStep.Copy(B(6), B(5)), Decide(AcceptorRow.Lost, Row(5, 6)));
    }

    [Fact]
    public void A_record_that_the_others_lack_is_removed()
    {
        Assert.Equal(new RowStep.Remove(), Decide(Row(5, 6)));
        Assert.Equal(new RowStep.Copy(B(3), default), Decide(Row(5, 6), new AcceptorRow(B(3), default, default)));
    }

    [Fact]
    public void Damage_in_another_replica_overwrites_nothing()
    {
        Assert.Equal(new RowStep.Damaged(), Decide(Row(9, 9), Row(5, 6), AcceptorRow.Lost));
        Assert.Equal(new RowStep.Damaged(), Decide(Row(9, 9), Row(5, 6), Row(9, 9) with { Accepted = B(4) }));
        Assert.Equal(new RowStep.Damaged(), Decide(null, Row(5, 6), Row(5, 6, "other")));
        Assert.Equal(new RowStep.Damaged(), Decide(null, Row(5, 1001)));
    }

    [Fact]
    public void Only_an_intact_record_that_is_not_below_the_listed_one_is_stored()
    {
        var copy = new RowStep.Copy(B(7), B(5));
        var large = Row(5, 5, new string('v', 100));

        Assert.Equal((B(7), B(5)), Store(large));
        Assert.Equal((B(8), B(8)), Store(Row(8, 8)));
        Assert.Null(Store(Row(4, 7)));
        Assert.Null(Store(large with { Value = (byte[])[.. large.Value.Span[..^1], 0] }));

        (Ballot, Ballot)? Store(AcceptorRow read) =>
            Reconciliation.RowOf(Key, copy, new AcceptorReply.Report(read.Accepted, read.Value)) is { } row
                ? (row.Promised, row.Accepted)
                : null;
    }

    private static void AssertObstacle(string reason, ConfigurationRecord record, RejoinCandidate found) =>
        Assert.Contains(reason, RejoinRules.FindObstacle(record, 1, found), StringComparison.Ordinal);

    private static RowStep Decide(AcceptorRow? own, params AcceptorRow[] listed) =>
        Reconciliation.Decide(Key, own, listed, counterMax: 1000);

    private static AcceptorRow Row(int accepted, int promised, string payload = "v") =>
        new(B(promised), B(accepted), Checked(Encoded(payload), B(accepted)));
}
