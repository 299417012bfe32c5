namespace CasPaxos.Copies;

/// <summary>What one store holds for a register, without its promise.</summary>
/// <param name="Key">The register.</param>
/// <param name="Accepted">The ballot accepted last; zero if there is none.</param>
/// <param name="Value">The encoded record, or only its head. It is empty in a journal.</param>
internal readonly record struct CopiedRow(RegisterKey Key, Ballot Accepted, ReadOnlyMemory<byte> Value = default);
