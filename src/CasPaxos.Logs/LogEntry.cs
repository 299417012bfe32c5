namespace CasPaxos.Logs;

/// <summary>An entry of a log.</summary>
/// <param name="Index">Its place.</param>
/// <param name="Data">Its bytes.</param>
/// <param name="Time">The appender's clock, but never before the time of an earlier entry.</param>
/// <param name="Offset">The bytes of all earlier entries, trimmed ones included.</param>
public readonly record struct LogEntry(long Index, ReadOnlyMemory<byte> Data, DateTimeOffset Time, long Offset);
