namespace CasPaxos.Logs;

/// <summary>The application's state after all entries below an index.</summary>
/// <param name="Index">The first entry that it does not contain.</param>
/// <param name="Data">Its bytes.</param>
public sealed record LogSnapshot(long Index, ReadOnlyMemory<byte> Data);
