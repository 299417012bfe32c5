using CasPaxos.Records;

namespace CasPaxos.Acceptors;

/// <summary>A request to an acceptor about one register. Closed hierarchy.</summary>
/// <param name="Epoch">The configuration epoch of the sender. Acceptors serve only their own epoch (rule 6).</param>
public closed record AcceptorRequest(long Epoch)
{
    /// <summary>True if the sender of a prepare or a read takes an <see cref="AcceptorReply.Summary"/> too.</summary>
    public bool AllowsSummary { get; init; }

    /// <summary>Asks for the promise to accept nothing below a ballot (paper §2.2, step 2).</summary>
    /// <param name="Epoch">The configuration epoch of the sender.</param>
    /// <param name="Ballot">The ballot of the attempt; above <see cref="CasPaxos.Ballot.Zero"/>.</param>
    public sealed record Prepare(long Epoch, Ballot Ballot) : AcceptorRequest(Epoch);

    /// <summary>
    /// Asks to accept a value (paper §2.2, step 4), and to promise the proposer's next ballot (§2.2.1, the
    /// one-round-trip path).
    /// </summary>
    /// <param name="Epoch">The configuration epoch of the sender.</param>
    /// <param name="Ballot">The ballot of the attempt.</param>
    /// <param name="Value">The encoded record. An accept does not interpret it.</param>
    /// <param name="Next">The next ballot to promise; <see cref="CasPaxos.Ballot.Zero"/> for none.</param>
    public sealed record Accept(long Epoch, Ballot Ballot, ReadOnlyMemory<byte> Value, Ballot Next)
        : AcceptorRequest(Epoch);

    /// <summary>Asks for the accepted value, without writing (rule 13).</summary>
    /// <param name="Epoch">The configuration epoch of the sender.</param>
    public sealed record Read(long Epoch) : AcceptorRequest(Epoch);

    /// <summary>
    /// Asks to erase the row of a register. The acceptor erases it only if this ballot is still the one accepted last,
    /// and only if the row holds a tombstone or nothing but a promise (rule 15).
    /// </summary>
    /// <param name="Epoch">The configuration epoch of the sender.</param>
    /// <param name="Accepted">
    /// The ballot of the tombstone, which every acceptor must have accepted before. <see cref="CasPaxos.Ballot.Zero"/>
    /// erases a row that holds only a promise.
    /// </param>
    /// <param name="Version">
    /// The version of the tombstone, to which the database's version floor rises (rule 19). 0 for a row that holds only
    /// a promise; at most <see cref="RegisterRecord.VersionMax"/>.
    /// </param>
    public sealed record Erase(long Epoch, Ballot Accepted, long Version) : AcceptorRequest(Epoch);
}
