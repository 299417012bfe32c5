namespace CasPaxos.Logs;

/// <summary>The result of an append.</summary>
/// <param name="Applied">False if the log was not at the expected index. Nothing was changed.</param>
/// <param name="Index">The index of the batch's first entry; if it was not applied, the log's next index.</param>
/// <param name="State">The log after the append, or the state that refused it. Null if there is no log.</param>
public readonly record struct AppendResult(bool Applied, long Index, LogState? State);
