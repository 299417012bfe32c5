using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Proposers;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>Rule 13: slot 0 sends the value, and the others only say which one they hold.</summary>
public sealed class SummaryTests
{
    private static readonly string Old = new('o', 100);
    private static readonly string New = new('n', 100);

    private readonly Cluster _cluster = new();
    private readonly ProposerDriver _writer;
    private readonly ProposerDriver _reader;

    public SummaryTests()
    {
        _writer = _cluster.Proposer();
        _writer.Do(Put(Old));
        _reader = _cluster.Proposer(counter: 1_000);
        _reader.Core.HasNearSlot = true;
    }

    [Theory]
    [InlineData(0, 1, 2)]
    [InlineData(1, 0, 2)]
    [InlineData(2, 1, 0)]
    public void A_sealed_read_takes_one_round_and_one_copy_in_any_order(int first, int second, int third)
    {
        var read = _reader.Submit(new Change.SealedRead());
        _reader.Ask(0, 1, 2);

        Assert.Equal([1, 2], _reader.Replies.Where(one => one.Reply is AcceptorReply.Summary).Select(one => one.Slot));
        _reader.Hear(first, second, third);
        Assert.Equal(Old, Show(_reader.Answer(read)));
        Assert.Equal(3, _reader.Sent.Count);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_old_value_of_the_near_slot_gets_no_votes_from_summaries(bool isSealed)
    {
        _writer.DoThrough(Put(New), 1, 2);

        var read = _reader.Submit(isSealed ? new Change.SealedRead() : new Change.Read());
        _reader.Exchange(0, 1, 2);

        Assert.Null(_reader.Answer(read));
        Assert.False(_reader.Asking.AllowsSummary); // Asked again at once, without a timer.
        _reader.Run();
        Assert.Equal(New, Show(_reader.Answer(read)));
    }

    [Fact]
    public void A_sealed_read_repairs_another_slot_that_lags_and_does_not_blame_the_near_one()
    {
        _writer.DoThrough(Put(New), 0, 1);

        Assert.Equal(New, Show(_reader.Do(new Change.SealedRead())));
        Assert.Equal(_cluster.Row(0)!.Accepted, _cluster.Row(2)!.Accepted);
        Assert.Empty(_reader.Effects.OfType<Effect.NearSlotMissed>());
    }

    [Fact]
    public void A_silent_near_slot_costs_a_short_wait_and_a_round()
    {
        var read = _reader.Submit(new Change.Read());
        _reader.Exchange(1, 2);

        Assert.Equal(_cluster.Settings.StragglerTimeout, _reader.Timer!.Delay);
        _reader.Fire();
        _reader.Exchange(1, 2);
        Assert.Equal(Old, Show(_reader.Answer(read)));
        Assert.Single(_reader.Effects.OfType<Effect.NearSlotMissed>());
    }

    [Fact]
    public void A_refusal_of_the_near_slot_counts_as_a_conflict()
    {
        var rival = _cluster.Proposer(counter: 5_000);
        rival.Submit(Put(New));
        rival.Exchange(0);

        var append = _reader.Submit(Append("!"));
        _reader.Exchange(0, 1, 2);

        Assert.Equal(1, _reader.Core.Statistics.Conflicts);
        _reader.Run();
        Assert.IsType<Outcome.Applied>(_reader.Answer(append));
    }

    [Fact]
    public void A_change_is_based_on_the_value_of_the_quorum_if_the_near_slot_fails()
    {
        var append = _reader.Submit(Append("!"));
        _reader.Fail(mayHaveTakenEffect: false, 0);
        _reader.Exchange(1, 2);
        _reader.Exchange(1, 2);
        _reader.Exchange(1, 2);

        Assert.IsType<Outcome.Applied>(_reader.Answer(append));
        Assert.Equal($"{Old}!", _cluster.Read());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_damaged_value_is_reported_and_costs_only_the_vote_of_its_slot(int slot)
    {
        _cluster.Damage(slot, row => row with { Value = (byte[])[.. row.Value.Span[..^1], (byte)'x'] });

        Assert.Equal(Old, Show(_reader.Do(new Change.Read())));
        Assert.Equal([slot], _reader.Damaged.Distinct());
    }

    [Fact]
    public void Two_values_of_one_ballot_are_not_taken_for_one()
    {
        _cluster.AcceptAt([0], Encoded($"{New}a", version: 2, ids: [700]), counter: 500);
        _cluster.AcceptAt([1, 2], Encoded($"{New}b", version: 2, ids: [700]), counter: 500);

        var read = _reader.Submit(new Change.Read());
        _reader.Exchange(0, 1, 2);

        Assert.Null(_reader.Answer(read));
    }

    [Fact]
    public void A_value_stays_if_it_is_short_or_the_sender_has_not_allowed_a_summary()
    {
        var (key, read, row) = (new RegisterKey("r"), new AcceptorRequest.Read(1), _cluster.Row(0)!);
        var (allowing, whole) = (read with { AllowsSummary = true }, new AcceptorReply.Report(row.Accepted, row.Value));

        Assert.IsType<AcceptorReply.Summary>(Summaries.Shorten(key, allowing, whole, row.Value.Length));
        Assert.Same(whole, Summaries.Shorten(key, allowing, whole, row.Value.Length + 1));
        Assert.Same(whole, Summaries.Shorten(key, read, whole, bytesMin: 0));
    }
}
