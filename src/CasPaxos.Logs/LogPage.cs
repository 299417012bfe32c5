namespace CasPaxos.Logs;

/// <summary>Consecutive entries.</summary>
/// <param name="Entries">The entries; none at the end of the log.</param>
/// <param name="Next">The index at which the next page begins.</param>
/// <param name="State">The state that was read; null if there is no log.</param>
public sealed record LogPage(IReadOnlyList<LogEntry> Entries, long Next, LogState? State);
