using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Erasing;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>Trap T-G8 with promises in memory: erasing another register does not put a first write in doubt.</summary>
public sealed class FirstWriteTests
{
    private readonly Cluster _cluster = new();

    public FirstWriteTests() => Restart();

    [Fact]
    public void A_write_soon_after_a_sealed_read_takes_one_round_trip()
    {
        var proposer = Seal();
        EraseAnother();

        Assert.Equal("first", Show(proposer.Do(Put("first"))));
        Assert.Equal((1, 1), (proposer.Rounds<AcceptorRequest.Prepare>(), proposer.Rounds<AcceptorRequest.Accept>()));
    }

    [Fact]
    public void An_erasure_between_prepare_and_accept_does_no_harm()
    {
        var proposer = _cluster.Proposer(counter: 10);
        var ticket = proposer.Submit(Put("first"));
        proposer.Exchange(0, 1, 2);
        EraseAnother();

        proposer.Run();

        Assert.Equal("first", Show(proposer.Answer(ticket)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_later_write_is_applied_although_the_slots_have_forgotten_the_key(bool restarts)
    {
        var proposer = Seal();
        EraseAnother();
        if (restarts)
        {
            Restart();
        }
        else
        {
            for (var i = 0; i < 100; i++)
            {
                _cluster.Proposer($"absent {i}", counter: 10_000 + (10 * i)).Do(new Change.SealedRead());
            }
        }

        proposer.Core.TellTime(2_000_000);

        Assert.Equal("first", Show(proposer.Do(Put("first"))));
        Assert.Equal(1, proposer.Rounds<AcceptorRequest.Accept>());
    }

    [Fact]
    public void The_ballot_for_an_existing_register_does_not_expire()
    {
        _cluster.Proposer().Do(Put("first"));
        var proposer = Seal();

        proposer.Core.TellTime(2_000_000);

        Assert.Equal("second", Show(proposer.Do(Put("second"))));
        Assert.Equal(1, proposer.Rounds<AcceptorRequest.Prepare>());
    }

    private ProposerDriver Seal()
    {
        var proposer = _cluster.Proposer(counter: 10);
        proposer.Do(new Change.SealedRead());
        return proposer;
    }

    private void EraseAnother()
    {
        _cluster.WriteAndDelete("other", counter: 1_000);
        Assert.Equal(ErasureResult.Erased, _cluster.Eraser("other", counter: 2_000).Erase());
    }

    /// <summary>All keys share one cell.</summary>
    private void Restart() => _cluster.Databases.ForEach(database =>
        database.Memory = new PromiseMemory(database.Memory?.Ceiling ?? 0, cells: 1, exemptBytes: 1_000, lead: 100));
}
