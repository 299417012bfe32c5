namespace CasPaxos.Cuts;

/// <summary>What a store had accepted for a register at the moment of a cut.</summary>
/// <param name="Key">The register.</param>
/// <param name="Accepted">The ballot; zero if nothing was accepted, which means the same as no row.</param>
/// <param name="Value">The whole encoded record.</param>
internal readonly record struct CutRow(RegisterKey Key, Ballot Accepted, ReadOnlyMemory<byte> Value);
