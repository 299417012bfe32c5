namespace CasPaxos.Logs.Rules;

/// <summary>What an exclusive writer knows of its log.</summary>
/// <param name="Writer">The writer's id.</param>
/// <param name="Log">The id of the log that it took over.</param>
/// <param name="Version">The last version that it saw.</param>
internal readonly record struct Claim(Guid Writer, Guid Log, long Version);

/// <summary>Who may change a root, and what became of a change (rules 38 and 39). Pure.</summary>
internal static class WriterRules
{
    /// <summary>The number of change ids in a root.</summary>
    public const int RecentMax = 16;

    /// <summary>True if the root was created, restored or imported since its last change.</summary>
    public static bool NeedsEra(LogRoot root, ETag etag) => root.Written.CreationId != etag.CreationId
        || etag.Version < root.Written.Version || etag.Version > root.Written.Version + root.Cancelled;

    /// <summary>True if a log still has the history that an earlier root had below an index.</summary>
    public static bool Continues(LogRoot earlier, LogRoot? now, long index)
    {
        var known = Math.Min(index, earlier.Next);
        return now?.Id == earlier.Id && known <= now.Next && (known == 0 || now.ChunkId == earlier.ChunkId
            || (now.Fork.ChunkId == earlier.ChunkId && known <= now.Fork.Next));
    }

    /// <summary>
    /// Gives all future parts new ids. A restored root may be older than some parts, and must not take them for its
    /// own.
    /// </summary>
    public static LogRoot BeginEra(LogRoot root, Guid segmentId, Guid chunkId) => root with
    {
        Fork = (root.ChunkId, root.Next),
        Eras =
        [
            .. root.Eras.Where(era => Math.Max(era.From, root.First) < root.Stored),
            new Era(segmentId, root.Stored),
        ],
        ChunkId = chunkId,
        Uploads = [],
    };

    /// <summary>
    /// Makes the root of a file into that of another log with the same content (rule 41). No position in the former
    /// history fits it, and its first change begins an era, because the register never had the ETag that it names.
    /// </summary>
    public static LogRoot Renew(LogRoot root, Guid id) =>
        root with { Id = id, MetadataTag = id, Written = default, Uploads = [] };

    /// <summary>Records the id of a change in the root that it makes.</summary>
    public static LogRoot Stamp(LogRoot root, Guid change, ETag expected) => root with
    {
        Written = expected with { Version = expected.Version + 1 },
        Cancelled = 0,
        Changes = root.Changes + 1,
        Recent = (root.Recent.Length < RecentMax ? root.Recent : root.Recent.RemoveAt(0)).Add(change),
    };

    /// <summary>
    /// Tells whether a change was applied, from a root that was read after its expected ETag had ended.
    /// </summary>
    /// <param name="sent">The root that the change would have made.</param>
    /// <param name="now">The current root; null if there is none.</param>
    /// <returns>Null if the root does not show it.</returns>
    public static bool? WasApplied(LogRoot sent, LogRoot? now) =>
        now?.Id != sent.Id ? null
        : now.Recent.Contains(sent.Recent[^1]) ? true
        : now.Changes - sent.Changes < RecentMax ? false
        : null;

    /// <summary>Says why somebody may not change the content of a log; null if they may.</summary>
    /// <param name="root">The current root; null if there is none.</param>
    /// <param name="claim">Null for an appender that is not exclusive.</param>
    public static string? FindConflict(LogRoot? root, Claim? claim) => claim switch
    {
        null => root is null || root.Writer == Guid.Empty ? null : "has an exclusive writer. Take it over first",
        { Log: var log } when root?.Id != log => "was deleted or imported since this writer took it over",
        { Writer: var writer } when root!.Writer != writer => "was taken over by another writer, or released",
        { Version: var version } when root!.Version < version => "was restored to an older state",
        _ => null,
    };

    /// <summary>Tells whether a replacement was applied, from a later root with the same writer.</summary>
    /// <returns>Null if the root has another snapshot at that index, which may have come first or second.</returns>
    public static bool? WasReplaced(LogRoot sent, LogRoot now) =>
        now.Version < sent.Version || now.Next != sent.Next ? false
        : now.Snapshot?.Content is { } kept && sent.Snapshot?.Content is { } own
            && kept.Manifest == own.Manifest && kept.Inline.Span.SequenceEqual(own.Inline.Span) ? true
        : null;

    /// <summary>True if a writer that found no log may take this one. It would not overlook any content.</summary>
    public static bool IsUntouched(LogRoot root, Guid writer) =>
        root.Version == 0 && root.Snapshot is null && (root.Writer == Guid.Empty || root.Writer == writer);
}
