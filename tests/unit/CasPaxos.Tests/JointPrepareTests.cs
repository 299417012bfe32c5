using CasPaxos.Acceptors;
using CasPaxos.Changes;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>A prepare during a change must meet every prepare from before the change (rule M2).</summary>
public sealed class JointPrepareTests
{
    private const int A = 0, B = 1, C = 2, D = 3, E = 4;

    [Fact]
    public void A_value_that_a_read_has_returned_is_not_replaced_by_an_accept_from_before_the_change()
    {
        var cluster = new Cluster(slots: 4, prepare: 2, accept: 3);
        var changer = new Changer(cluster);

        // C and D promise 50. D keeps the promise without a row, so it does not list the register.
        var late = cluster.Proposer(counter: 50);
        late.Submit(Put("late"));
        late.Exchange(C, D);
        cluster.Databases[D].Handle("r", new AcceptorRequest.Erase(1, Ballot.Zero, Version: 0));

        // E is to replace D, and C does not hear of it.
        cluster.Stop(C);
        changer.Write(record => record.Begin(new(Id(500), "ada"), Store(100), D, prepareQuorum: 2, acceptQuorum: 3));
        changer.TakeStep(changer.Next());
        var step = changer.Next();
        changer.List(step, A, B, D);

        // A, B and E promise 20. If this were enough, they would accept it, and be a quorum after the change.
        var writer = cluster.Proposer(counter: 20);
        writer.Submit(Put("new"));
        writer.Exchange(A, B, E);
        writer.Hold(A, B, E).ForEach(accept => writer.Deliver(accept));
        changer.TakeStep(step);
        cluster.Start(C);
        Assert.IsType<AcceptorReply.Accepted>(late.Deliver(late.Hold(C)[^1]));
        cluster.Adopt(cluster.Configuration);

        var first = Show(cluster.Proposer(counter: 80).DoThrough(new Change.Read(), A, B, E));
        var second = Show(cluster.Proposer(counter: 90).DoThrough(new Change.Read(), C, A, B));

        // "late" creates the register, so no read may have found another value before it.
        Assert.Equal(("", "late"), (first, second));
    }

    [Fact]
    public void A_joint_prepare_quorum_meets_every_old_one_and_is_no_larger_than_a_read_quorum()
    {
        var clusters =
            from slots in Enumerable.Range(2, 5)
            from prepare in Enumerable.Range(1, slots)
            from accept in Enumerable.Range(slots + 1 - prepare, prepare)
            select Cluster(slots, prepare, accept);
        foreach (var before in clusters)
        {
            var joint = before.BeginChange(Store(100), removed: 0, before.PrepareQuorum, before.AcceptQuorum);
            foreach (var slots in Enumerable.Range(0, joint.All.Bits + 1).Select(bits => new SlotSet(bits)))
            {
                Assert.False(joint.IsPrepareQuorum(slots) && before.IsPrepareQuorum(before.All.Except(slots)));

                // Whoever can finish a write can begin it.
                Assert.True(joint.IsPrepareQuorum(slots) || !joint.IsReadQuorum(slots));
            }
        }
    }
}
