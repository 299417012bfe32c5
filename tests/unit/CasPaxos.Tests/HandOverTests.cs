using CasPaxos.Acceptors;
using CasPaxos.Copies;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;
using static CasPaxos.Tests.Make;
using static CasPaxos.Tests.MakeTeams;

namespace CasPaxos.Tests;

/// <summary>The rules P1 to P10, on three teams. Team 0 gives one key to team 1.</summary>
public sealed class HandOverTests
{
    private static readonly Configuration Before = Grown(3);
    private static readonly RegisterKey Moves = Before.KeysOf(team: 0, 2)[0];
    private static readonly RegisterKey Stays = Before.KeysOf(team: 0, 2)[1];
    private static readonly Configuration During = Before.Hand(taker: 1, Moves);
    private static readonly Configuration After = During.Finish(default);

    [Fact]
    public void Rule_P1_a_store_serves_only_the_keys_of_its_team()
    {
        static int[] Serving(Configuration now) => [.. now.All.ToList().Where(
            slot => Ask(now, slot, Moves, new AcceptorRequest.Prepare(now.Epoch, B(50)))
                .Reply is not AcceptorReply.Denied)];

        Assert.Equal([0, 1, 2], Serving(Before));
        Assert.Equal([0, 1, 2, 3, 4, 5], Serving(During));
        Assert.Equal([3, 4, 5], Serving(After));
        Assert.Equal([0, 1, 2], Serving(During.Abort()));
    }

    [Fact]
    public void Rule_P2_a_moving_key_needs_a_quorum_of_both_teams_and_others_do_not()
    {
        var view = During.For(Moves);

        Assert.True(view.IsPrepareQuorum(Slots(0, 1, 3, 4)) && view.IsAcceptQuorum(Slots(1, 2, 4, 5)));
        Assert.False(view.IsAcceptQuorum(Slots(0, 1, 2, 3, 6, 7, 8)) || view.IsPrepareQuorum(Slots(0, 3, 4, 5)));
        Assert.True(During.For(Stays).IsAcceptQuorum(Slots(0, 1)));
    }

    [Fact]
    public void Rule_P3_every_giver_lists_and_only_its_moving_keys_are_copied()
    {
        var other = Before.KeysOf(team: 2, 1)[0];
        var step = Listing(Before.Hand(taker: 1, Moves, other));

        step.Add(0, [Moves, Stays], isLast: true, default);
        step.Add(1, [other], isLast: true, default);
        step.Add(6, [], isLast: true, default);
        Assert.False(step.IsListed);
        step.Add(7, [], isLast: true, default);

        Assert.True(step.IsListed);
        Assert.Equal(Slots(0, 1, 2, 6, 7, 8), step.Lists);
        Assert.Equal([Moves], step.Left); // Slot 1 has only a leftover of the other key.
    }

    [Fact]
    public void Rule_P4_the_taker_gets_what_a_quorum_of_the_giver_holds_and_its_floors()
    {
        var step = Listing(During);
        step.Add(0, [], isLast: true, new Floors(B(5), 900));
        step.Add(1, [], isLast: true, default);
        var swap = Assert.IsType<Changes.Change.CompareAndSwap>(step.ToChange());
        var finished = ConfigurationCodec.Decode(swap.Payload.Span).Configuration;

        Assert.Equal(900, new StoreState(finished.Incarnations[3]).Adopt(finished)!.Of(null).AbsentAt);
        Assert.NotNull(Agreed(0, 1));
        Assert.Null(Agreed(0, 3, 4, 5));
    }

    [Fact]
    public void Rule_P5_a_cluster_has_one_change_at_a_time()
    {
        Assert.Throws<InvalidOperationException>(() => During.BeginChange(Store(1), removed: 7));
        Assert.Throws<InvalidOperationException>(() => Before.BeginChange(Store(1), removed: 7).Hand(taker: 1, Moves));
        Assert.Throws<InvalidOperationException>(() => During.Hand(taker: 2, Stays));
    }

    [Fact]
    public void Rule_P6_a_team_takes_nothing_until_every_member_has_dropped_its_leftovers()
    {
        var cleaning = new Cleaning(After);
        foreach (var slot in new[] { 0, 1, 2 })
        {
            Assert.Equal([Moves], cleaning.Add(slot, [Row(Moves), Row(Stays)], isLast: true));
            Assert.Empty(cleaning.Clean);
            cleaning.OnReply(slot, Moves, new AcceptorReply.Erased());
        }

        Assert.Throws<ArgumentException>(() => After.Hand(taker: 0, Moves));
        Assert.Throws<ArgumentException>(() => During.Abort().Hand(taker: 1, Moves));
        Assert.Throws<InvalidOperationException>(() => cleaning.Finish(After.RaiseVersionFloor(1)));
        Assert.True(cleaning.Finish(After).Hand(taker: 0, Moves).IsHandingOver);
    }

    [Fact]
    public void Rule_P7_a_drop_removes_only_a_leftover_and_only_in_its_epoch()
    {
        var drop = new Cleaning(After).Drop;

        Assert.True(Ask(After, 0, Moves, drop).Persist is { Row: null, Floor.Counter: 20 });
        Assert.Null(Ask(After, 0, Stays, drop).Persist);
        Assert.Null(Ask(After, 3, Moves, drop).Persist);
        Assert.Null(Ask(After.RaiseVersionFloor(1), 0, Moves, drop).Persist);
        Assert.Empty(new Cleaning(After).Add(0, [Row(Stays) with { Key = Moves }], isLast: true));
    }

    [Fact]
    public void Rule_P9_only_a_team_without_partitions_is_dissolved_and_its_stores_serve_no_more()
    {
        var added = Before.AddTeams([[Store(1), Store(2), Store(3)]]);
        var dissolved = added.Dissolve([3]);

        Assert.Throws<ArgumentException>(() => added.Dissolve([1]));
        Assert.Throws<ArgumentException>(() => Before.AddTeams([[Store(1), Store(2), Before.Members[0]]]));
        Assert.Equal((12, 9), (added.Slots, dissolved.Slots));
        Assert.True(new StoreState(Id(1), added).Adopt(dissolved)!.Of(null).IsRemoved);
    }

    [Fact]
    public void Rule_P10_every_member_of_the_taker_must_hold_a_register() =>
        Assert.Equal(Slots(3, 4, 5), Listing(During).MustHoldFor(Moves));

    [Fact]
    public void A_taker_that_is_down_stops_a_rewrite_but_its_lost_leftover_does_not()
    {
        var cluster = HandingOver();
        cluster.Stop(5);
        Assert.Equal(RewriteResult.Incomplete, cluster.Rewriter(mustHold: Slots(3, 4, 5)).Rewrite());

        cluster.Start(5);
        cluster.Databases[5].Restore(cluster.Databases[5].Current.With("r", new(3, Ballot.Zero, AcceptorRow.Lost)));
        Assert.Equal(RewriteResult.Rewritten, cluster.Rewriter(mustHold: Slots(3, 4, 5)).Rewrite());
    }

    [Fact]
    public void No_loss_is_accepted_while_a_member_of_the_giver_is_silent()
    {
        var cluster = HandingOver();
        cluster.Damage(0, row => row with { Value = default });
        cluster.Stop(2);
        Assert.Equal(RewriteResult.Damaged, cluster.Rewriter(acceptsLoss: true).Rewrite());

        cluster.Start(2);
        Assert.Equal(RewriteResult.Rewritten, cluster.Rewriter(acceptsLoss: true).Rewrite());
        Assert.Equal("x", cluster.Read());
    }

    [Fact]
    public void A_member_is_replaced_within_its_team()
    {
        var replacing = Before.BeginChange(Store(1), removed: 4);

        Assert.Equal(Slots(3, 4, 5, 9), Assert.Single(replacing.Joint).All);
        Assert.Equal(
            [Slots(0, 1, 2), Slots(3, 5, 9), Slots(6, 7, 8)], replacing.Finish(default).Teams.Select(t => t.All));
    }

    [Fact]
    public void A_map_is_read_as_it_was_written_and_a_damaged_one_is_refused_or_possible()
    {
        var random = new Random(1);
        var scattered = Grown(100).BeginHandOver(Enumerable.Range(0, 4096).ToDictionary(n => n, _ => random.Next(100)));
        Assert.True(ConfigurationCodec.Decode(Encode(scattered)).Configuration.IsSameAs(scattered));

        var refused = 0;
        for (var round = 0; round < 2000; round++)
        {
            var bytes = Encode(During);
            bytes[random.Next(bytes.Length)] = "0123456789-,[]{}n"u8[random.Next(17)];
            var failure = Xunit.Record.Exception(() => ConfigurationCodec.Decode(bytes).Configuration.For(Moves));
            Assert.True(failure is null or RecordFormatException, $"{Text(bytes)}: {failure}");
            refused += failure is null ? 0 : 1;
        }

        Assert.InRange(refused, 1000, 1999);
    }

    /// <summary>Team 0 gives register "r" to team 1. Only the slots 0 and 2 have it.</summary>
    private static Cluster HandingOver()
    {
        var cluster = new Cluster();
        cluster.AcceptAt([0, 2], Encoded("x"));
        cluster.Adopt(Grown(1).AddTeams([[Store(1), Store(2), Store(3)]]).Hand(taker: 1, new RegisterKey("r")));
        cluster.Configuration = cluster.Configuration.For(new RegisterKey("r"));
        return cluster;
    }

    private static ConfigurationRecord Begun(Configuration joint) => new(joint, new ChangeProgress(Id(500), "ada"));

    private static byte[] Encode(Configuration joint) => [.. ConfigurationCodec.Encode(Begun(joint))];

    private static ChangeStep Listing(Configuration joint) =>
        new(Begun(joint).Advance(null, 1, default), new ETag(Id(50), 7), counterMax: 1000);

    private static CopiedRow Row(RegisterKey key)
    {
        var bytes = Encoded("v").ToArray();
        new ValueChecksum(key).Write(bytes, B(10));
        return new CopiedRow(key, B(10), bytes);
    }

    private static AgreedRow? Agreed(params int[] holders)
    {
        var rows = new ListedRows(During, source: 0, counterMax: 1000);
        Array.ForEach(holders, slot => rows.Add(slot, Row(Moves), B(10), default));
        return rows.Find(Moves);
    }

    private static Decision Ask(Configuration now, int slot, RegisterKey key, AcceptorRequest request) =>
        Acceptor.Decide(
        new StoreState(now.Incarnations[slot], now).Of(null).For(key, new AcceptorRow(B(20), B(10), Row(key).Value)),
        request);
}
