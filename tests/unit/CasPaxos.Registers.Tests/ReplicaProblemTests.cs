using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Registers.Tests;

/// <summary>How an error tells of a replica that does not answer.</summary>
public sealed class ReplicaProblemTests
{
    [Theory]
    [InlineData("It does not serve.", "replica 1: It does not serve.")]
    [InlineData("Replica 1: It does not serve.", "Replica 1: It does not serve.")]
    [InlineData("Replica 12: It does not serve.", "replica 1: Replica 12: It does not serve.")]
    public void A_problem_names_its_replica_once(string reason, string problem)
    {
        var slot = new SlotAvailability(1, new RegisterClientOptions(), new ManualClock());

        slot.Failed(reason);

        Assert.Equal(problem, slot.Problem);
    }
}
