using CasPaxos.Acceptors;

namespace CasPaxos.Tests;

/// <summary>What a failed assertion does in the core.</summary>
public sealed class InvariantTests
{
    private static readonly AcceptorState Before = new(Epoch: 1, At(3), new AcceptorRow(At(7), At(5), default), 4);

    public static TheoryData<string, string> WrongDecisions => new()
    {
        { "lowered promise", "promise of an acceptor never falls" },
        { "lowered floor", "floors of an acceptor never fall" },
        { "promise without a write", "keeps the promise that it gives" },
        { "vote without a write", "keeps the vote that it gives" },
    };

    [Theory]
    [MemberData(nameof(WrongDecisions))]
    public void A_wrong_decision_of_an_acceptor_becomes_a_failure_without_a_write(string mistake, string invariant)
    {
        var accept = new AcceptorRequest.Accept(1, At(9), default, Ballot.Zero);
        var erase = new AcceptorRequest.Erase(1, At(5), 0);
        (AcceptorRequest Request, Decision Decision) wrong = mistake switch
        {
            "lowered promise" => (erase, new Decision(new AcceptorReply.Erased(), Before with { Row = null })),
            "lowered floor" => (erase, new(new AcceptorReply.Erased(), Before with { VersionFloor = 3 })),
            "vote without a write" => (accept, new(new AcceptorReply.Accepted(At(9)))),
            _ => (new AcceptorRequest.Prepare(1, At(9)), new(new AcceptorReply.Promised(At(5), null))),
        };

        var (reply, persist) = AcceptorInvariants.Check(Before, wrong.Request, wrong.Decision);

        var failed = Assert.IsType<AcceptorReply.Failed>(reply);
        Assert.Contains(invariant, failed.Reason, StringComparison.Ordinal);
        Assert.True(failed.MayHaveTakenEffect);
        Assert.Null(persist);
    }

    /// <summary>No checksum covers the ballots of all stores, so a row can have any.</summary>
    [Fact]
    public void No_row_and_no_request_breaks_an_invariant_of_the_acceptor()
    {
        Ballot[] ballots = [At(-1), Ballot.Zero, At(1), At(2), At(Ballot.CounterMax)];
        byte[] tombstone = [1, 2];
        var rows =
            from promised in ballots from accepted in ballots select new AcceptorRow(promised, accepted, tombstone);
        var states =
            from row in rows.Append(null)
            from floor in ballots
            from isForeign in new[] { false, true }
            select new AcceptorState(Epoch: 1, floor, row, VersionFloor: 1) { IsForeign = isForeign };
        var requests = ballots.SelectMany(ballot => (AcceptorRequest[])
        [
            new AcceptorRequest.Read(1), new AcceptorRequest.Prepare(1, ballot),
            new AcceptorRequest.Erase(1, ballot, 0),
            .. ballots.Select(next => new AcceptorRequest.Accept(1, ballot, tombstone, next)),
        ]);

        var replies = from state in states from request in requests select Acceptor.Decide(state, request).Reply;

        Assert.Empty(replies.OfType<AcceptorReply.Failed>());
    }

    [Fact]
    public void A_log_that_throws_hides_the_failure_neither_from_the_caller_nor_from_other_logs()
    {
        var logged = new System.Collections.Concurrent.ConcurrentBag<string>();
        Action<InvariantException> logs = static _ => throw new ObjectDisposedException("log");
        logs += broken => logged.Add(broken.Message);
        Invariant.Broken += logs;
        try
        {
            var failure = Assert.Throws<InvariantException>(() => Invariant.Require(logs is null, "one is two"));

            Assert.Contains("one is two", failure.Message, StringComparison.Ordinal);
            Assert.Contains(failure.Message, logged);
        }
        finally
        {
            Invariant.Broken -= logs;
        }
    }

    [Fact]
    public void Assertions_that_hold_allocate_nothing()
    {
        var request = new AcceptorRequest.Prepare(1, At(9));
        var decision = Acceptor.Decide(Before, request);
        var before = GC.GetAllocatedBytesForCurrentThread();

        AcceptorInvariants.Check(Before, request, decision);
        Invariant.Require(decision.Persist is not null, "a promise is written");

        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
    }

    private static Ballot At(long counter) => new(counter, default);
}
