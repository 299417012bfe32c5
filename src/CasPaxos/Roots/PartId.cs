namespace CasPaxos.Roots;

/// <summary>Names a part among those of its root. A part never changes, and its name is never used again.</summary>
/// <param name="Id">The random id of an upload or a log.</param>
/// <param name="Index">0 or more.</param>
internal readonly record struct PartId(Guid Id, long Index);
