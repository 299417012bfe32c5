using CasPaxos.Acceptors;
using static CasPaxos.Tests.Make;

namespace CasPaxos.Tests;

/// <summary>A slot that refuses an accept gets the next write, although the others are a quorum without it.</summary>
public sealed class RefusingSlotTests
{
    private readonly Cluster _cluster = new();

    // The refusal of slot 0 arrives before the quorum, and that of slot 2 after it.
    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_slot_that_has_lost_the_exemption_of_a_register_misses_only_one_write(int slot)
    {
        var proposer = _cluster.Proposer();
        proposer.Do(Put("a"));
        _cluster.Databases[slot].Memory = new PromiseMemory(ceiling: 500, cells: 1, exemptBytes: 1_000, lead: 100);

        for (var second = 1; second <= 4; second++)
        {
            _cluster.Proposer($"woken {second}", counter: (second * 1_000_000) - 1_000).Do(Put("x"));
            proposer.Core.TellTime(second * 1_000_000);
            proposer.Do(Append("b"));

            Assert.Equal(second > 1, _cluster.Row(slot)!.Accepted == _cluster.Row(1)!.Accepted);
        }

        Assert.Equal(2, proposer.Rounds<AcceptorRequest.Prepare>());
    }
}
