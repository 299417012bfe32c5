using CasPaxos.Acceptors;

namespace CasPaxos.Registers.Slots;

/// <summary>Reads a register of the membership from one database, and needs no right to write.</summary>
internal interface IMembershipReader : IDisposable
{
    /// <summary>Returns what the database has accepted. Problems are returned as facts, and not thrown.</summary>
    Task<(SlotFacts Facts, AcceptorRow? Row)> ReadAsync(RegisterKey key, CancellationToken stop);
}
