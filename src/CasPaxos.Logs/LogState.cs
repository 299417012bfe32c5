using CasPaxos.Logs.Rules;

namespace CasPaxos.Logs;

/// <summary>A log at one moment. It includes the newest entries, so reading those needs no further request.</summary>
public sealed class LogState
{
    internal LogState(LogRoot root) => Root = root;

    /// <summary>The name of the log.</summary>
    public string Name => Root.Name;

    /// <summary>Random, and new with each creation and each import. A restore keeps it.</summary>
    public Guid Id => Root.Id;

    /// <summary>The index of the first retained entry; <see cref="Next"/> if there is none.</summary>
    public long First => Root.First;

    /// <summary>The index that the next entry gets. The first entry of a log gets 0.</summary>
    public long Next => Root.Next;

    /// <summary>Rises with each append and each replacement, and with nothing else.</summary>
    public long Version => Root.Version;

    /// <summary>The bytes of all batches that were trimmed as a whole.</summary>
    public long FirstOffset => Root.FirstOffset;

    /// <summary>The bytes of all entries that were ever appended.</summary>
    public long NextOffset => Root.NextOffset;

    /// <summary>The bytes of the retained batches.</summary>
    public long Bytes => NextOffset - FirstOffset;

    /// <summary>The time of the newest entry, even if it was trimmed; null before the first append.</summary>
    public DateTimeOffset? LastAppend => Root.LastAppend;

    /// <summary>The snapshot stands for all entries below this index; null if there is none.</summary>
    public long? SnapshotIndex => Root.Snapshot?.Index;

    /// <summary>The size of the snapshot.</summary>
    public long SnapshotBytes => Root.Snapshot?.Content.Length ?? 0;

    /// <summary>True if only an exclusive writer may append.</summary>
    public bool HasWriter => Root.Writer != Guid.Empty;

    /// <summary>The application's own properties of the log.</summary>
    public IReadOnlyDictionary<string, string> Metadata => Root.Metadata;

    /// <summary>Changes only when the metadata is set, and never repeats.</summary>
    public string MetadataETag => Root.MetadataTag.ToString("N");

    internal LogRoot Root { get; }

    /// <summary>True until somebody sets the metadata after the log's creation or import.</summary>
    internal bool HasFirstMetadata => Root.MetadataTag == Root.Id;

    /// <summary>
    /// True if this state has all the history of an earlier one, so that a position in that one is still valid. False
    /// after a deletion, an import, or a restore to a time before it, even if the log has reached the same index again.
    /// </summary>
    /// <param name="earlier">A recent state. After two restores, the answer is always false.</param>
    public bool Continues(LogState earlier)
    {
        ArgumentNullException.ThrowIfNull(earlier);
        return WriterRules.Continues(earlier.Root, Root, earlier.Next);
    }

    internal static LogState? Of(LogRoot? root) => root is null ? null : new(root);
}
