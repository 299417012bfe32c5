namespace CasPaxos.Orleans;

/// <summary>The result of a check of a grain storage.</summary>
/// <param name="Problem">Null if the storage can hold a slot; otherwise what is wrong and what to do.</param>
/// <param name="Server">
/// Identifies the server: two slots on one server are refused. PostgreSQL slots have "PostgreSQL, system_identifier N"
/// here. Null if the server is not known.
/// </param>
/// <param name="LinearizableReads">
/// True if every read returns all writes that were confirmed before it began, and only writes that are on disk; see
/// <see cref="CasPaxosSlotOptions.LinearizableReads"/>. Default false.
/// </param>
internal sealed record SlotStoreFacts(string? Problem, string? Server, bool LinearizableReads = false);
