namespace CasPaxos.Acceptors;

/// <summary>The progress of a store during one of its openings.</summary>
/// <param name="Opening">
/// A random id, drawn each time a process begins to serve the store. Processes that serve copies of one store have
/// different ids.
/// </param>
/// <param name="Mark">
/// 1 when the opening begins to serve. It rises while the store is written to. Other slots hear of a mark only after it
/// is durable.
/// </param>
internal readonly record struct OpeningMark(Guid Opening, long Mark);
