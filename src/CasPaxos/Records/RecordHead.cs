namespace CasPaxos.Records;

/// <summary>
/// The beginning of an encoded record: everything before its operation ids and payload that readers need.
/// </summary>
/// <param name="Version">
/// The number of changes that made the record. Rises by one with each change, deletions included.
/// </param>
/// <param name="CreationId">Random, new with each creation (rule 17).</param>
/// <param name="IsTombstone">True if the register is deleted or was never written.</param>
internal readonly record struct RecordHead(long Version, Guid CreationId, bool IsTombstone)
{
    /// <summary>
    /// The greatest length of a head, in bytes. <see cref="ValueChecksum"/> has a separate checksum for so many bytes,
    /// and <c>caspaxos.scan</c> in SQL reads so many.
    /// </summary>
    public const int BytesMax = 48;

    /// <summary>True if the record has a <see cref="RegisterRecord.Fence"/>.</summary>
    public bool IsFenced { get; init; }

    /// <summary>The position of the register.</summary>
    public Position Position => new(CreationId, Version);

    /// <summary>The ETag that users see.</summary>
    public ETag ETag => IsTombstone ? ETag.Absent : new(CreationId, Version);
}
