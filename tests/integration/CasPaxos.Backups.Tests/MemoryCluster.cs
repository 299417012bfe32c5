using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Backups.Tests;

/// <summary>Makes clusters of one slot in memory.</summary>
internal static class MemoryCluster
{
    public static RegisterClient Create()
    {
        var members = Configuration.Majority(Guid.NewGuid(), epoch: 1, [Guid.NewGuid()]);
        return new(
            members,
            [new MemoryAcceptor(members.Incarnations[0], members)],
            options: new() { Timeout = TimeSpan.FromMinutes(1) }); // For a busy machine.
    }
}
