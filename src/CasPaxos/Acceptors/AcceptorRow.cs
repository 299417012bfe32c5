namespace CasPaxos.Acceptors;

/// <summary>The durable state of an acceptor for one register. It is always written as a whole (rule 4).</summary>
/// <param name="Promised">No ballot below this one is accepted.</param>
/// <param name="Accepted">The ballot accepted last; zero if the row holds only a promise.</param>
/// <param name="Value">The value accepted with it; empty if the row holds only a promise.</param>
public sealed record AcceptorRow(Ballot Promised, Ballot Accepted, ReadOnlyMemory<byte> Value)
{
    /// <summary>
    /// Stands for a row that fails the checksum of its store, and has therefore lost its promise (rule M15). A store
    /// passes it to <see cref="Acceptor.Decide"/> and lists it, but never writes it. It has a ballot without a value,
    /// so every reader sees that it is damaged.
    /// </summary>
    public static AcceptorRow Lost { get; } = new(Ballot.Zero, new Ballot(1, default), default);
}
