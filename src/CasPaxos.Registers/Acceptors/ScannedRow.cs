using CasPaxos.Records;

namespace CasPaxos.Registers.Acceptors;

/// <summary>One row of a scan. The row of a single acceptor does not prove the state of the register.</summary>
/// <param name="Key">The register.</param>
/// <param name="AcceptedBallot">The ballot accepted last; zero if the row holds only a promise.</param>
/// <param name="Value">
/// The encoded record. It is complete if values were requested. Otherwise it is cut to its first
/// <see cref="RecordHead.BytesMax"/> bytes, which are enough to recognise a tombstone.
/// </param>
/// <param name="Promised">
/// The promised ballot; not below the accepted one. If nothing is accepted, it shows whether the row has changed since
/// an earlier scan, because a proposer that works on the register gets a new promise.
/// </param>
public readonly record struct ScannedRow(
    RegisterKey Key, Ballot AcceptedBallot, ReadOnlyMemory<byte> Value, Ballot Promised);
