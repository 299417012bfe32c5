using CasPaxos.Logs.Rules;

namespace CasPaxos.Logs;

/// <summary>A log at one moment. It includes the newest entries, so reading those needs no further request.</summary>
public sealed class LogState
{
    internal LogState(LogRoot root) => Root = root;

    /// <summary>The name of the log.</summary>
    public string Name => Root.Name;

    /// <summary>Random, and new with each creation. A restore keeps it.</summary>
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

    internal static LogState? Of(LogRoot? root) => root is null ? null : new(root);
}

/// <summary>The result of an append.</summary>
/// <param name="Applied">False if the log was not at the expected index. Nothing was changed.</param>
/// <param name="Index">The index of the batch's first entry; if it was not applied, the log's next index.</param>
/// <param name="State">The log after the append, or the state that refused it. Null if there is no log.</param>
public readonly record struct AppendResult(bool Applied, long Index, LogState? State);

/// <summary>An entry of a log.</summary>
/// <param name="Index">Its place.</param>
/// <param name="Data">Its bytes.</param>
/// <param name="Time">The appender's clock, but never before the time of an earlier entry.</param>
/// <param name="Offset">The bytes of all earlier entries, trimmed ones included.</param>
public readonly record struct LogEntry(long Index, ReadOnlyMemory<byte> Data, DateTimeOffset Time, long Offset);

/// <summary>Consecutive entries.</summary>
/// <param name="Entries">The entries; none at the end of the log.</param>
/// <param name="Next">The index at which the next page begins.</param>
/// <param name="State">The state that was read; null if there is no log.</param>
public sealed record LogPage(IReadOnlyList<LogEntry> Entries, long Next, LogState? State);

/// <summary>The application's state after all entries below an index.</summary>
/// <param name="Index">The first entry that it does not contain.</param>
/// <param name="Data">Its bytes.</param>
public sealed record LogSnapshot(long Index, ReadOnlyMemory<byte> Data);
