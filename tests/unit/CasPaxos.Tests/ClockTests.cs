using CasPaxos.Acceptors;
using CasPaxos.Changes;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>The ballots of a long-lived proposer keep up with those of new ones.</summary>
public sealed class ClockTests
{
    private readonly Cluster _cluster = new();

    [Fact]
    public void The_next_ballot_catches_up_with_the_clock_in_the_same_round_trip()
    {
        var proposer = _cluster.Proposer();
        proposer.Do(Put("a"));

        proposer.Core.TellTime(5_000_000);
        proposer.Do(Put("b"));
        proposer.Do(Put("c"));

        Assert.Equal(5_000_000, _cluster.Row(0)!.Accepted.Counter);
        Assert.Equal((1, 3), (proposer.Rounds<AcceptorRequest.Prepare>(), proposer.Rounds<AcceptorRequest.Accept>()));
    }

    [Theory]
    [InlineData(0, 1_000_003)]
    [InlineData(1_050_000, 1_000_003)]
    [InlineData(2_000_000, 2_000_000)]
    public void A_prepare_follows_only_a_clock_that_is_far_ahead(long clock, long expected)
    {
        var proposer = _cluster.Proposer(counter: 1_000_000);
        proposer.Do(Put("a"));

        proposer.Core.TellTime(clock);
        proposer.Do(new Change.SealedRead());

        Assert.Equal(expected, _cluster.Row(0)!.Promised.Counter);
    }
}
