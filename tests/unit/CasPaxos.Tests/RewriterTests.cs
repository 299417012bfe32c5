using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Reconfiguration;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>Copies registers to a new slot while slot 2 is replaced (rule 18).</summary>
public sealed class RewriterTests
{
    private const int New = 3;

    private readonly Cluster _cluster = new();

    [Fact]
    public void A_rewritten_register_outlives_a_replaced_slot_and_then_another_one()
    {
        WriteWithout(slot: 1);
        _cluster.Stop(2); // Lost for good. Only slot 0 holds the value now.
        _cluster.BeginChange(added: Store(100), removed: 2);

        Assert.Equal(RewriteResult.Rewritten, _cluster.Rewriter().Rewrite());
        _cluster.FinishChange();
        _cluster.Stop(0);

        Assert.Equal("x", _cluster.Read());
    }

    /// <summary>Shows that the test above can fail.</summary>
    [Fact]
    public void Without_a_rewrite_the_same_register_is_lost()
    {
        WriteWithout(slot: 1);
        _cluster.Stop(2);
        _cluster.BeginChange(added: Store(100), removed: 2);
        _cluster.FinishChange();
        _cluster.Stop(0);

        Assert.Equal("", _cluster.Read());
    }

    [Fact]
    public void The_record_stays_as_it_is()
    {
        var before = Assert.IsType<Outcome.Applied>(_cluster.Proposer().Do(Put("x")));
        _cluster.BeginChange(added: Store(100), removed: 2);

        var rewriter = _cluster.Rewriter();
        Assert.Equal(RewriteResult.Rewritten, rewriter.Rewrite());
        _cluster.FinishChange();

        Assert.Equal(0, rewriter.Result!.Behind.Count);
        var after = Assert.IsType<Outcome.Applied>(_cluster.Proposer().Do(new Change.Read()));
        Assert.Equal((before.Current.ETag, "x"), (after.Current.ETag, Show(after)));
    }

    [Fact]
    public void A_value_that_only_a_minority_has_accepted_is_copied()
    {
        _cluster.AcceptAt(2, "minority");
        _cluster.BeginChange(added: Store(100), removed: 2);

        Assert.Equal(RewriteResult.Rewritten, _cluster.Rewriter().Rewrite());
        _cluster.FinishChange();

        Assert.Equal("minority", _cluster.Read());
    }

    [Fact]
    public void An_accept_that_was_on_its_way_cannot_change_a_rewritten_register()
    {
        _cluster.Proposer().Do(Put("x"));
        var late = _cluster.Proposer(counter: 50);
        late.Submit(Put("late"));
        late.Exchange(0, 1);
        var accepts = late.Hold();
        _cluster.BeginChange(added: Store(100), removed: 2);

        Assert.Equal(RewriteResult.Rewritten, _cluster.Rewriter().Rewrite());
        accepts.ForEach(accept => Assert.IsType<AcceptorReply.Fenced>(late.Deliver(accept)));
        _cluster.FinishChange();

        Assert.Equal("x", _cluster.Read());
    }

    [Fact]
    public void An_absence_is_written_if_a_slot_could_still_hold_a_value()
    {
        _cluster.Stop(2);
        _cluster.BeginChange(added: Store(100), removed: 2);

        Assert.Equal(RewriteResult.Rewritten, _cluster.Rewriter().Rewrite());

        Assert.Equal("", _cluster.Read());
        Assert.False(_cluster.Row(New)!.Accepted.IsZero);
    }

    [Fact]
    public void A_higher_ballot_of_somebody_else_is_outbid()
    {
        _cluster.Proposer(counter: 50).Do(Put("x"));
        _cluster.BeginChange(added: Store(100));

        var rewriter = _cluster.Rewriter();
        Assert.Equal(RewriteResult.Rewritten, rewriter.Rewrite());

        Assert.Equal(2, rewriter.Rounds<AcceptorRequest.Prepare>());
        Assert.Equal("x", _cluster.Read());
    }

    // T-P8
    [Fact]
    public void A_prepare_that_arrives_twice_does_not_count_as_a_refusal()
    {
        _cluster.Proposer().Do(Put("x"));
        _cluster.BeginChange(added: Store(100), removed: 2);
        var rewriter = _cluster.Rewriter(counter: 50);
        rewriter.Begin();
        var prepares = rewriter.Hold();
        prepares.ForEach(prepare => rewriter.Deliver(prepare));
        var promises = rewriter.HoldReplies();

        prepares.ForEach(prepare => Assert.IsType<AcceptorReply.Refused>(rewriter.Deliver(prepare)));
        rewriter.Hear(0, 1, 2, New);
        promises.ForEach(rewriter.Tell);
        rewriter.Run();

        Assert.Equal(RewriteResult.Rewritten, rewriter.Result!.Result);
        Assert.Equal(1, rewriter.Rounds<AcceptorRequest.Prepare>());
    }

    [Theory]
    [InlineData(0, 1)] // No quorum of the old slots.
    [InlineData(0, New)] // No quorum of the new ones.
    public void Without_a_quorum_of_both_halves_a_rewrite_is_incomplete(int first, int second)
    {
        _cluster.Proposer().Do(Put("x"));
        _cluster.BeginChange(added: Store(100), removed: 2);
        _cluster.Stop(first, second);

        Assert.Equal(RewriteResult.Incomplete, _cluster.Rewriter().Rewrite());
        _cluster.Start(first, second);
        Assert.Equal(RewriteResult.Rewritten, _cluster.Rewriter().Rewrite());
    }

    [Fact]
    public void A_slow_newcomer_is_reported_and_delays_nothing()
    {
        _cluster.Proposer().Do(Put("x"));
        _cluster.BeginChange(added: Store(100));
        _cluster.Stop(New);

        var rewriter = _cluster.Rewriter();
        Assert.Equal(RewriteResult.Rewritten, rewriter.Rewrite());

        Assert.Equal([New], Numbers(rewriter.Result!.Behind));
    }

    [Fact]
    public void Damaged_values_without_a_quorum_beside_them_are_not_copied()
    {
        _cluster.Proposer().Do(Put("x"));
        _cluster.BeginChange(added: Store(100), removed: 2);
        _cluster.Damage(0, Flip);
        _cluster.Damage(1, Flip);

        Assert.Equal(RewriteResult.Damaged, _cluster.Rewriter().Rewrite());
    }

    private static AcceptorRow Flip(AcceptorRow row)
    {
        var value = row.Value.ToArray();
        value[^1] ^= 1;
        return row with { Value = value };
    }

    private static List<int> Numbers(SlotSet slots)
    {
        var numbers = new List<int>();
        foreach (var slot in slots)
        {
            numbers.Add(slot);
        }

        return numbers;
    }

    private void WriteWithout(int slot)
    {
        _cluster.Stop(slot);
        _cluster.Proposer().Do(Put("x"));
        _cluster.Start(slot);
    }
}
