using System.Collections.Immutable;
using CasPaxos.Roots;

namespace CasPaxos.Logs.Rules;

/// <summary>Entries that were appended together.</summary>
/// <param name="Id">Shows an appender whether the batch at an index is its own (rule 39).</param>
/// <param name="Start">The place of its first entry.</param>
/// <param name="Count">The number of entries; 1 or more.</param>
/// <param name="Bytes">The bytes of all entries.</param>
/// <param name="Time">When it was appended.</param>
/// <param name="Content">The encoded entries.</param>
internal sealed record Batch(Guid Id, Boundary Start, int Count, long Bytes, DateTimeOffset Time, Blob Content)
{
    private const int HeaderBytes = 40;

    public long Next => Start.Index + Count;

    /// <summary>About what it takes in a root or a segment.</summary>
    public int Size => HeaderBytes + (Content.Manifest is null ? Content.Inline.Length : Manifest.EncodedBytes);
}

/// <summary>A place in a log, with all that a trim to this place must know.</summary>
/// <param name="Index">The index of an entry.</param>
/// <param name="Offset">The bytes of all batches before the one of this entry.</param>
/// <param name="Chunk">No batch from this entry on has a chunk with a lower number.</param>
internal readonly record struct Boundary(long Index, long Offset, long Chunk);

/// <summary>Bytes that lie in the root or a segment, or else in chunks.</summary>
internal readonly record struct Blob(ReadOnlyMemory<byte> Inline, Manifest? Manifest = null)
{
    public int Length => Manifest?.Length ?? Inline.Length;
}

/// <summary>Consecutive batches that never change any more. The index of its last entry names its part.</summary>
internal sealed record Segment(ImmutableArray<Batch> Batches)
{
    public long Last => Batches[^1].Next - 1;

    public int Size { get; } = Batches.Sum(static batch => batch.Size);
}

/// <summary>The id of the segments from an index on, up to the next era.</summary>
internal readonly record struct Era(Guid Id, long From);

/// <summary>An announced upload. That of a snapshot has its own id, and reserves no chunks of the log.</summary>
internal readonly record struct Upload(Guid Id, DateTimeOffset Time, PartRange? Chunks);

/// <summary>The state after all entries below an index, as its maker saw the log at a version.</summary>
internal readonly record struct StoredSnapshot(long Index, long Version, Blob Content);

/// <summary>The value of the one register that decides everything about a log (rule 37).</summary>
/// <param name="Id">Random, and new with each creation and import.</param>
/// <param name="Name">The name of the log.</param>
internal sealed record LogRoot(Guid Id, string Name)
{
    /// <summary>The ETag that the last change gave the register. With another one, the root was put back.</summary>
    public ETag Written { get; init; }

    /// <summary>How many uploads the collector has cancelled since. That raises the version too. Not stored.</summary>
    public int Cancelled { get; init; }

    /// <summary>The <see cref="ChunkId"/> before the last era began, and the next index at that time.</summary>
    public (Guid ChunkId, long Next) Fork { get; init; }

    /// <summary>The exclusive writer; empty for none.</summary>
    public Guid Writer { get; init; }

    /// <summary>The number of appends and replacements.</summary>
    public long Version { get; init; }

    /// <summary>The number of all changes.</summary>
    public long Changes { get; init; }

    /// <summary>The ids of the latest changes, the newest last.</summary>
    public ImmutableArray<Guid> Recent { get; init; } = [];

    public long First { get; init; }

    public long FirstOffset { get; init; }

    public long Next { get; init; }

    public long NextOffset { get; init; }

    public DateTimeOffset? LastAppend { get; init; }

    /// <summary>The number of segments that were ever closed. Readers size their listings by it.</summary>
    public long Segments { get; init; }

    public ImmutableArray<Era> Eras { get; init; } = [];

    /// <summary>Segments that may not have been copied to their parts yet, the oldest first.</summary>
    public ImmutableArray<Segment> Closed { get; init; } = [];

    /// <summary>The batches after the last closed segment.</summary>
    public ImmutableArray<Batch> Tail { get; init; } = [];

    /// <summary>The id under which large batches get their chunks. Each era has its own.</summary>
    public Guid ChunkId { get; init; }

    public long NextChunk { get; init; }

    /// <summary>Covers the chunks of all retained batches, in the order of their numbers.</summary>
    public ImmutableArray<PartRange> Chunks { get; init; } = [];

    public ImmutableArray<Upload> Uploads { get; init; } = [];

    public StoredSnapshot? Snapshot { get; init; }

    public ImmutableSortedDictionary<string, string> Metadata { get; init; } =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    public Guid MetadataTag { get; init; } = Id;

    /// <summary>The batches that lie in the root.</summary>
    public IEnumerable<Batch> Batches => Closed.SelectMany(static segment => segment.Batches).Concat(Tail);

    /// <summary>The entries below this index are only in parts.</summary>
    public long Stored => Closed.IsEmpty
        ? Tail.IsEmpty ? Next : Tail[0].Start.Index
        : Closed[0].Batches[0].Start.Index;

    /// <summary>The place of the next entry. An upload that is pending now may become any later batch.</summary>
    public Boundary End => new(Next, NextOffset, Uploads.Aggregate(
        NextChunk, static (least, upload) => Math.Min(least, upload.Chunks?.First ?? least)));

    /// <summary>The parts of the retained segments, also of those that will be closed later.</summary>
    public IEnumerable<PartRange> SegmentRanges => Eras.Select((era, i) => new PartRange(
        era.Id, Math.Max(era.From, First), i + 1 < Eras.Length ? Eras[i + 1].From - 1 : long.MaxValue));

    /// <summary>The parts that the collector must keep, beside those of the uploads' own ids.</summary>
    public ImmutableArray<PartRange> Named =>
    [
        .. SegmentRanges,
        .. Chunks,
        .. Uploads.Select(static upload => upload.Chunks).OfType<PartRange>(),
        .. Snapshot?.Content.Manifest is { } manifest ? [manifest.Range] : Array.Empty<PartRange>(),
    ];

    /// <summary>The part of one of the <see cref="Closed"/> segments.</summary>
    public PartId PartOf(Segment segment) => new(Eras[^1].Id, segment.Last);
}
