using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Erasing;
using CasPaxos.Records;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>Damaged bytes do not count as an answer: the other acceptors outvote them (rule 21).</summary>
public sealed class DamageTests
{
    private readonly Cluster _cluster = new();

    [Fact]
    public void A_flipped_bit_anywhere_in_a_value_changes_no_answer_and_the_next_change_replaces_it()
    {
        _cluster.Proposer().Do(Put("right"));
        var length = _cluster.Row(1)!.Value.Length;

        for (var bit = 0; bit < 8 * length; bit++)
        {
            _cluster.Damage(1, row => row with { Value = Flip(row.Value, bit) });
            foreach (var change in new Change[] { new Change.Read(), new Change.SealedRead() })
            {
                var proposer = _cluster.Proposer(counter: 100 * bit);

                Assert.Equal("right", Show(proposer.DoThrough(change, 1, 0, 2)));
                Assert.Contains(1, proposer.Damaged);
            }

            Assert.Equal("right", Text(RecordCodec.Decode(_cluster.Row(1)!.Value).Payload));
        }
    }

    // If damage raised the ballot of an older value, this value would win over the chosen one.
    [Theory]
    [InlineData(1)]
    [InlineData(20)]
    public void A_damaged_ballot_does_not_make_an_older_value_the_latest(int bit)
    {
        var writer = _cluster.Proposer();
        writer.DoThrough(Put("old"), 0, 1, 2);
        writer.Hold();
        _cluster.Stop(1);
        writer.Do(Put("new"));
        _cluster.Start(1);

        _cluster.Damage(1, row => row with
        {
            Accepted = row.Accepted with { Counter = row.Accepted.Counter | (1L << bit) },
        });

        Assert.Equal("new", Show(_cluster.Proposer(counter: 50).DoThrough(new Change.Read(), 1, 0, 2)));
        var next = _cluster.Proposer(counter: 50);
        Assert.Equal("new+", Show(next.Do(Append("+"))));
        Assert.Equal("new+", Show(next.Do(new Change.SealedRead()))); // Outbids the damaged ballot, if need be.
        Assert.Equal("new+", Text(RecordCodec.Decode(_cluster.Row(1)!.Value).Payload));
    }

    // The damaged value may be the only copy of a chosen value in a quorum.
    [Fact]
    public void A_damaged_acceptor_does_not_count_towards_a_quorum()
    {
        _cluster.Stop(2);
        _cluster.Proposer().Do(Put("chosen"));
        _cluster.Start(2);
        _cluster.Damage(0, row => row with { Value = Flip(row.Value, 90) });
        _cluster.Stop(1);
        var proposer = _cluster.Proposer(counter: 10);
        var read = proposer.Submit(new Change.Read());
        var create = proposer.Submit(new Change.Create(Bytes("again")));

        for (var i = 0; i < 10; i++)
        {
            if (proposer.Requests.Any(letter => letter.Attempt == proposer.Sent[^1].Attempt && letter.Slot == 0))
            {
                proposer.Exchange(0, 2);
            }

            proposer.Fire();
            Assert.Null(proposer.Answer(read));
        }

        Assert.Equal(0, proposer.Rounds<AcceptorRequest.Accept>());
        _cluster.Start(1);
        proposer.Run();
        Assert.Equal("chosen", Show(proposer.Answer(read)));
        Assert.Equal("refused: Exists", Show(proposer.Answer(create)));
    }

    [Fact]
    public void A_value_of_another_register_or_of_another_accept_is_damaged()
    {
        _cluster.Proposer("other").Do(Put("other"));
        var writer = _cluster.Proposer();
        writer.Do(Put("first"));
        var first = _cluster.Row(0)!.Value;
        writer.Do(Put("second"));
        var other = _cluster.Row(0, "other")!;

        foreach (var value in new[] { first, other.Value })
        {
            _cluster.Damage(0, row => row with { Value = value });

            Assert.Equal("second", Show(_cluster.Proposer().DoThrough(new Change.Read(), 0, 1, 2)));
        }
    }

    [Fact]
    public void A_damaged_tombstone_is_replaced_and_erased()
    {
        _cluster.WriteAndDelete();
        _cluster.Damage(2, row => row with { Value = Flip(row.Value, 95) });

        Assert.Equal(ErasureResult.Erased, _cluster.Eraser().Erase());
        Assert.All([0, 1, 2], slot => Assert.Null(_cluster.Row(slot)));
    }

    [Fact]
    public void Nothing_is_erased_while_damage_hides_what_is_current()
    {
        _cluster.WriteAndDelete();
        _cluster.Damage(1, row => row with { Value = Flip(row.Value, 95) });
        _cluster.Damage(2, row => row with { Value = Flip(row.Value, 95) });

        Assert.Equal(ErasureResult.Incomplete, _cluster.Eraser().Erase());
        Assert.NotNull(_cluster.Row(0));
    }

    // No checksum covers a promise. An impossibly high promise is damage. It costs this acceptor's vote, and does not
    // spread to the other acceptors.
    [Fact]
    public void A_promise_that_is_impossibly_high_is_not_outbid()
    {
        _cluster.Proposer().Do(Put("x"));
        _cluster.Damage(1, row => row with { Promised = row.Promised with { Counter = 1L << 60 } });
        var proposer = _cluster.Proposer(counter: 10);

        Assert.Equal("x+", Show(proposer.DoThrough(Append("+"), 1, 0, 2)));
        Assert.Equal("x++", Show(proposer.DoThrough(Append("+"), 1, 0, 2)));
        Assert.Equal(ErasureResult.Incomplete, _cluster.Eraser(counter: 20).Erase());

        Assert.Contains(1, proposer.Damaged);
        Assert.All([0, 2], slot => Assert.InRange(_cluster.Row(slot)!.Promised.Counter, 1, 1L << 30));
    }

    [Theory]
    [InlineData(0, 1, 2)]
    [InlineData(1, 0, 2)]
    [InlineData(1, 2, 0)]
    public void Two_damaged_values_are_unreadable_whenever_the_third_slot_fails(int first, int second, int third)
    {
        _cluster.Proposer().Do(Put("x"));
        _cluster.Damage(1, row => row with { Value = Flip(row.Value, 0) });
        _cluster.Damage(2, row => row with { Value = Flip(row.Value, 0) });

        foreach (var change in new[] { new Change.Read(), Append("+") })
        {
            var proposer = _cluster.Proposer(counter: 100);
            var ticket = proposer.Submit(change);
            foreach (var slot in (int[])[first, second, third])
            {
                if (slot == 0)
                {
                    proposer.Fail(mayHaveTakenEffect: false, slot);
                }
                else
                {
                    proposer.Exchange(slot);
                }
            }

            Assert.True(Assert.IsType<Outcome.Unavailable>(proposer.Answer(ticket)).Unreadable);
            Assert.Equal(0, proposer.Rounds<AcceptorRequest.Accept>());
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void One_damaged_value_and_a_failed_slot_lead_to_another_attempt(bool lastSlotAnswers)
    {
        _cluster.Proposer().Do(Put("x"));
        _cluster.Damage(1, row => row with { Value = Flip(row.Value, 0) });

        foreach (var (change, expected) in new (Change, string)[] { (new Change.Read(), "x"), (Append("+"), "x+") })
        {
            var proposer = _cluster.Proposer(counter: 100);
            var ticket = proposer.Submit(change);
            proposer.Fail(mayHaveTakenEffect: false, 0);
            proposer.Exchange(1);
            if (lastSlotAnswers)
            {
                proposer.Exchange(2);
            }
            else
            {
                proposer.Fire();
            }

            Assert.Equal(1, proposer.Core.Statistics.FailedAttempts);
            proposer.Run();
            Assert.Equal(expected, Show(proposer.Answer(ticket)!));
        }
    }

    [Fact]
    public void Damage_does_not_delay_the_retry_after_a_conflict_or_a_newer_epoch()
    {
        _cluster.Proposer().Do(Put("x"));
        _cluster.Damage(1, row => row with { Value = Flip(row.Value, 0) });
        _cluster.Damage(0, row => row with { Promised = B(500, 99) });
        var (refused, fenced) = (_cluster.Proposer(counter: 100), _cluster.Proposer(counter: 200));

        refused.Submit(Append("+"));
        refused.Exchange(1, 0);
        fenced.Submit(Append("+"));
        fenced.Exchange(1);
        fenced.Tell(0, fenced.Sent[^1].Attempt, new AcceptorReply.Fenced(99));

        Assert.Equal(1, refused.Core.Statistics.FailedAttempts);
        Assert.Equal(1, fenced.Core.Statistics.FailedAttempts);
    }

    // The memory of a proposer was reset to an earlier state, so it has used a ballot twice.
    [Fact]
    public void Two_contents_of_one_ballot_end_operations_with_a_clear_failure()
    {
        _cluster.AcceptAt(0, "one");
        _cluster.AcceptAt(1, "two");

        foreach (var change in new[] { new Change.Read(), new Change.SealedRead(), Append("+") })
        {
            var proposer = _cluster.Proposer(counter: 10);

            var outcome = Assert.IsType<Outcome.Unavailable>(proposer.DoThrough(change, 0, 1));

            Assert.True(outcome.Unreadable);
            Assert.Contains("restored to an earlier state", outcome.Reason, StringComparison.Ordinal);
            Assert.Equal(B(5, 99), Assert.Single(proposer.Contradicted));
            Assert.Equal(0, proposer.Rounds<AcceptorRequest.Accept>());
        }
    }

    // A whole quorum holds one of the contents. This proves that the other one was never chosen.
    [Fact]
    public void A_quorum_that_holds_one_of_two_contents_proves_it()
    {
        _cluster.AcceptAt([0, 2], Encoded("one", ids: [777]));
        _cluster.AcceptAt(1, "two");

        Assert.Equal("one", Show(_cluster.Proposer(counter: 10).DoThrough(new Change.Read(), 0, 2)));
        Assert.Equal("one+", Show(_cluster.Proposer(counter: 10).DoThrough(Append("+"), 2, 0)));
        Assert.Equal("one+", _cluster.Read());
    }

    // "one" was chosen. "later" is based on it, and reached a minority. "two" has the same ballot as "one", but that is
    // no agreement.
    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    public void Two_contents_of_one_ballot_do_not_agree_below_a_later_value(int second, int third)
    {
        _cluster.AcceptAt([0, 2], Encoded("one", ids: [777]));
        _cluster.AcceptAt(1, "two");
        _cluster.AcceptAt(2, "later", counter: 7);

        var read = _cluster.Proposer(counter: 10).DoThrough(new Change.Read(), 2, second, third);

        Assert.Equal("later", Show(read));
    }

    private static ReadOnlyMemory<byte> Flip(ReadOnlyMemory<byte> value, int bit)
    {
        var bytes = value.ToArray();
        bytes[bit / 8] ^= (byte)(1 << (bit % 8));
        return bytes;
    }
}
