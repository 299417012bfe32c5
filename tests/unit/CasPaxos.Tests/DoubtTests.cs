using CasPaxos.Acceptors;
using CasPaxos.Proposers;
using CasPaxos.Records;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>
/// If the accepts of an operation found no quorum, the operation is in doubt. The doubt ends when a quorum agrees on a
/// later ballot, but only if all accepts of the operation are known.
/// </summary>
public sealed class DoubtTests
{
    private static readonly RegisterRecord Agreed = Record("x", version: 20, ids: [.. Enumerable.Range(100, 16)]);

    [Theory]
    [InlineData(7, true)]
    [InlineData(6, false)] // The operation's own ballot, but without its id: this cannot happen.
    [InlineData(5, false)] // Below one of its accepts, which may still be chosen.
    public void Doubt_ends_above_every_accept_of_the_operation_only(long agreed, bool ends)
    {
        var pending = InDoubt(new(Op(1), Append("y")));

        pending.ResolveDoubt(B(agreed), Agreed);

        Assert.Equal(ends, pending.InDoubtSince is null);
    }

    [Fact]
    public void Doubt_stays_where_the_record_does_not_show_all_changes_since()
    {
        var pending = InDoubt(new(Op(1), Append("y")), since: 3);

        pending.ResolveDoubt(B(7), Agreed);

        Assert.NotNull(pending.InDoubtSince);
    }

    [Fact]
    public void Doubt_stays_where_the_record_shows_the_operation()
    {
        var pending = InDoubt(new(Op(107), Append("y")));

        pending.ResolveDoubt(B(7), Agreed);

        Assert.NotNull(pending.InDoubtSince);
    }

    [Fact]
    public void Doubt_stays_where_the_record_has_a_fingerprint_of_the_operation()
    {
        var pending = InDoubt(new(Op(1), Append("y")), since: 3);
        var recent = new RecentOperations(Agreed.Recent.Ids, Agreed.Recent.Rounds)
        {
            Fingerprints = [Op(1).Fingerprint],
        };

        pending.ResolveDoubt(B(7), Agreed with { Recent = recent });

        Assert.NotNull(pending.InDoubtSince);
    }

    // The accepts of its earlier tries have ballots that this proposer does not know.
    [Fact]
    public void The_doubt_of_a_retry_stays()
    {
        var pending = InDoubt(new(Op(1), Append("y"), RetryPosition: new ETag(Id(50), 15)));

        pending.ResolveDoubt(B(7), Agreed);

        Assert.NotNull(pending.InDoubtSince);
    }

    // Its accept reached one acceptor. Then a change that all acceptors know replaced the value, and the next attempt
    // sees this change. Later, the ids no longer reach back. The operation is applied all the same, and only once.
    [Fact]
    public void An_operation_whose_accept_was_outbid_is_applied_however_far_the_register_moves_afterwards()
    {
        var (cluster, x, ticket) = AfterOneAcceptance(seen: true);
        cluster.Proposer(counter: 100_000).DoMany(20, "o");

        x.Run();

        Assert.IsType<Outcome.Applied>(x.Answer(ticket));
        Assert.Equal(1, cluster.Read().Count(letter => letter == 'x'));
    }

    // The same, but the next attempt sees a change from before the accept.
    [Fact]
    public void An_operation_whose_accept_may_yet_be_chosen_stays_in_doubt()
    {
        var (cluster, x, ticket) = AfterOneAcceptance(seen: false);
        cluster.Proposer(counter: 100_000).DoMany(20, "o");

        x.Run();

        Assert.IsType<Outcome.Unknown>(x.Answer(ticket));
    }

    [Theory]
    [InlineData(6, typeof(Outcome.Applied))]
    [InlineData(20, typeof(Outcome.Unknown))] // The conflict is long ago, and the record is small again.
    public void After_a_conflict_the_winner_keeps_the_ids_of_more_rounds(int bursts, Type outcome)
    {
        var cluster = new Cluster();
        var (winner, loser) = (cluster.Proposer(), cluster.Proposer(counter: 100));
        winner.DoMany(1, "o");
        var ticket = loser.Submit(Append("x"));
        loser.Exchange(0, 1, 2);
        loser.Ask(0, 1, 2); // The accept is chosen, but its replies are lost.
        loser.HoldReplies();

        for (var burst = 0; burst < bursts; burst++)
        {
            Enumerable.Range(0, 20).ToList().ForEach(_ => winner.Submit(Append("o")));
            winner.Run();
        }

        loser.Run();

        Assert.IsType(outcome, loser.Answer(ticket));
        Assert.Equal(1, cluster.Read().Count(letter => letter == 'x'));
    }

    /// <summary>
    /// An append of x. One acceptor accepts it. The next attempt prepares, but its accept surely reaches no acceptor.
    /// </summary>
    private static (Cluster Cluster, ProposerDriver Proposer, long Ticket) AfterOneAcceptance(bool seen)
    {
        var cluster = new Cluster();
        var x = cluster.Proposer();
        cluster.Proposer(counter: 10).Do(Put("-"));
        var ticket = x.Submit(Append("x"));
        PrepareAt(x, 1, 2);
        x.Ask(0);
        x.HoldReplies();
        x.Hold();
        if (seen)
        {
            var other = cluster.Proposer(counter: 50_000);
            other.Submit(Append("o"));
            other.Exchange(1, 2);
            other.Exchange(0, 1, 2);
        }

        x.Fire(); // No answer from the others.
        x.Fire(); // The pause after that.
        PrepareAt(x, 1, 2);
        x.Fail(mayHaveTakenEffect: false, 0, 1, 2);
        return (cluster, x, ticket);
    }

    /// <summary>Prepares until the accept is sent. After a refusal, it prepares again.</summary>
    private static void PrepareAt(ProposerDriver proposer, params int[] slots)
    {
        while (proposer.Asking is AcceptorRequest.Prepare)
        {
            if (proposer.Requests.Any(letter => letter.Attempt == proposer.Sent[^1].Attempt && letter.Slot == slots[0]))
            {
                proposer.Exchange(slots);
            }
            else
            {
                proposer.Fire();
            }
        }
    }

    private static PendingOperation InDoubt(Operation operation, long since = 10)
    {
        var pending = new PendingOperation(1, operation);
        pending.MarkInDoubt(new ETag(Id(50), since + 2), B(6));
        pending.MarkInDoubt(new ETag(Id(50), since), B(4));
        return pending;
    }
}
