using CasPaxos.Acceptors;
using CasPaxos.Changes;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>
/// Exact traces in which a change of the slots could lose data. In the first four, an accept from before the change
/// reaches a slot that does not know the change yet. Its ballot is higher than those of the proposers after the change.
/// </summary>
public sealed class ConfigurationTraps
{
    // Only the promises show that an accept may be on its way.
    [Fact]
    public void A_register_that_only_has_promises_is_rewritten()
    {
        var (cluster, changer) = New(slots: 3);
        var late = PrepareAt(cluster, 0, 1);
        BeginWithout(straggler: 1, cluster, changer, removed: 0);

        var step = changer.Next();
        changer.List(step, 0, 2);
        changer.TakeStep(step);

        AssertKeeps(cluster, late, straggler: 1, writes: [2, 3], reads: [1, 2]);
    }

    // Not even the promises are listed. But a floor took them over, and the new configuration has it.
    [Fact]
    public void A_row_with_a_low_promise_does_not_hide_the_floor_of_the_configuration()
    {
        var (cluster, changer) = New(slots: 3);
        var late = PrepareAt(cluster, 0, 1);
        cluster.Databases[0].Handle("r", new AcceptorRequest.Erase(1, Ballot.Zero, Version: 0));
        BeginWithout(straggler: 1, cluster, changer, removed: 0);

        var step = changer.Next();
        changer.List(step, 0, 2);
        var failing = cluster.Proposer();
        failing.Submit(Put("never sent"));
        failing.Exchange(2, 3); // These slots have a row from now on, and their floor does not count for it.
        changer.TakeStep(step);

        AssertKeeps(cluster, late, straggler: 1, writes: [2, 3], reads: [1, 2]);
    }

    // A prepare quorum need not meet another one, and then misses what that one has promised.
    [Fact]
    public void As_many_slots_as_a_prepare_quorum_are_not_enough_to_list()
    {
        var (cluster, changer) = New(slots: 4, prepare: 2, accept: 3);
        var late = PrepareAt(cluster, 0, 1);
        BeginWithout(straggler: 1, cluster, changer, removed: 0);

        var step = changer.Next();
        changer.List(step, 2, 3);
        Assert.False(step.IsListed);
        changer.List(step, 0);
        changer.TakeStep(step);

        AssertKeeps(cluster, late, straggler: 1, writes: [2, 3, 4], reads: [1, 4]);
    }

    // A quorum holds the same value, and still the register must be rewritten with a new ballot.
    [Fact]
    public void A_register_on_which_a_quorum_agrees_is_rewritten()
    {
        var (cluster, changer) = New(slots: 5);
        cluster.Proposer().DoThrough(Put("old"), 0, 1, 2);
        var late = PrepareAt(cluster, 2, 3, 4);
        BeginWithout(straggler: 4, cluster, changer, removed: 3);

        var step = changer.Next();
        changer.List(step, 0, 1, 2);
        changer.TakeStep(step);

        AssertKeeps(cluster, late, straggler: 4, writes: [0, 1, 5], reads: [2, 4, 5]);
    }

    // T-M1, T-M2: each register was written at another quorum.
    [Fact]
    public void All_registers_outlive_the_replacement_of_all_slots()
    {
        var (cluster, changer) = New(slots: 3);
        int[][] quorums = [[0, 1], [1, 2], [0, 2]];
        foreach (var quorum in quorums)
        {
            cluster.Proposer($"r{quorum[0]}{quorum[1]}").DoThrough(Put("x"), quorum);
        }

        for (var slot = 0; slot < 3; slot++)
        {
            changer.Change(record => record.Begin(new(Id(500), "ada"), added: Store(100 + slot), removed: slot));
        }

        Assert.Empty(cluster.Configuration.Incarnations.Intersect(Cluster(3).Incarnations));
        Assert.All(quorums, quorum => Assert.Equal("x", cluster.Read($"r{quorum[0]}{quorum[1]}")));
    }

    // T-M3: the slots that stay are not the ones that hold the value.
    [Fact]
    public void A_register_outlives_the_removal_of_slots_that_hold_it()
    {
        var (cluster, changer) = New(slots: 5);
        cluster.Proposer().DoThrough(Put("x"), 2, 3, 4);

        changer.Change(record => record.Begin(new(Id(500), "ada"), removed: 4));
        changer.Change(record => record.Begin(new(Id(501), "ada"), removed: 3));
        cluster.Stop(2);

        Assert.Equal("x", cluster.Read());
    }

    // T-M10: with the new sizes, the one slot that lacks the value is a prepare quorum.
    [Fact]
    public void A_register_outlives_a_change_of_the_quorums()
    {
        var (cluster, changer) = New(slots: 3);
        cluster.Proposer().DoThrough(Put("x"), 1, 2);

        changer.Change(record => record.Begin(new(Id(500), "ada"), prepareQuorum: 1, acceptQuorum: 3));

        Assert.Equal("x+", Show(cluster.Proposer(counter: 50).DoThrough(Append("+"), 0, 1, 2)));
    }

    private static (Cluster Cluster, Changer Changer) New(int slots, int? prepare = null, int? accept = null)
    {
        var cluster = new Cluster(slots, prepare, accept);
        return (cluster, new Changer(cluster));
    }

    /// <summary>Some slots promise the ballot of a proposer that continues much later.</summary>
    private static ProposerDriver PrepareAt(Cluster cluster, params int[] slots)
    {
        var late = cluster.Proposer(counter: 50);
        late.Submit(Put("late"));
        late.Exchange(slots);
        return late;
    }

    /// <summary>
    /// Begins to replace a slot, and rewrites the configuration register. The straggler gets no message.
    /// </summary>
    private static void BeginWithout(int straggler, Cluster cluster, Changer changer, int removed)
    {
        cluster.Stop(straggler);
        changer.Write(record => record.Begin(
            new(Id(500), "ada"),
            added: Store(100),
            removed,
            cluster.Configuration.PrepareQuorum,
            cluster.Configuration.AcceptQuorum));
        changer.TakeStep(changer.Next());
    }

    /// <summary>
    /// The late accept reaches the straggler. Then a proposer with low ballots writes through one quorum, and another
    /// one reads through a quorum that the straggler is in.
    /// </summary>
    private static void AssertKeeps(Cluster cluster, ProposerDriver late, int straggler, int[] writes, int[] reads)
    {
        Assert.False(cluster.Configuration.IsJoint);
        cluster.Start(straggler);
        Assert.IsType<AcceptorReply.Accepted>(late.Deliver(late.Hold(straggler)[^1]));
        cluster.Adopt(cluster.Configuration);
        Assert.Equal("new", Show(cluster.Proposer().DoThrough(Put("new"), writes)));

        var reader = cluster.Proposer(counter: 90);
        var ticket = reader.Submit(new Change.SealedRead());
        reader.Exchange(reads);
        reader.Run();

        Assert.Equal("new", Show(reader.Answer(ticket)));
    }
}
