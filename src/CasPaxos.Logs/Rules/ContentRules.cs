using System.Collections.Immutable;
using CasPaxos.Roots;

namespace CasPaxos.Logs.Rules;

/// <summary>How appends, trims and uploads change a root (rules 37 and 40). No clock, no I/O, no randomness.</summary>
internal static class ContentRules
{
    /// <summary>With so many closed segments in the root, appends wait for copies.</summary>
    public const int ClosedMax = 4;

    /// <summary>A further announcement ends the oldest upload.</summary>
    public const int UploadsMax = 32;

    /// <summary>Beyond this, two ranges become one. The abandoned chunks between them then wait for a trim.</summary>
    public const int ChunkRangesMax = 8;

    /// <summary>An older upload counts as abandoned. A wrong clock costs a retry.</summary>
    public static readonly TimeSpan UploadAgeMax = TimeSpan.FromMinutes(30);

    /// <summary>Adds a batch, and closes the tail if that is now full.</summary>
    public static LogRoot Append(LogRoot root, Batch batch, int tailBytes)
    {
        // Retention by age searches the times, so they must not fall when the appenders' clocks differ.
        var time = root.LastAppend > batch.Time ? root.LastAppend.Value : batch.Time;
        batch = batch with { Start = root.End, Time = time };
        var tail = new Segment(root.Tail.Add(batch));
        root = root with
        {
            Version = root.Version + 1,
            Next = batch.Next,
            NextOffset = root.NextOffset + batch.Bytes,
            LastAppend = batch.Time,
            Chunks = batch.Content.Manifest is { } manifest ? Cover(root.Chunks, manifest.Range) : root.Chunks,
        };
        return tail.Size < tailBytes
            ? root with { Tail = tail.Batches }
            : root with { Tail = [], Closed = root.Closed.Add(tail), Segments = root.Segments + 1 };
    }

    /// <summary>Removes the oldest closed segments, as far as their parts are known to exist.</summary>
    public static LogRoot Drop(LogRoot root, Func<PartId, bool> isCopied)
    {
        var copied = root.Closed.TakeWhile(segment => isCopied(root.PartOf(segment))).Count();
        return copied == 0 ? root : root with { Closed = root.Closed[copied..] };
    }

    /// <summary>True if an append must wait for a copy. Otherwise each append would cost more than the last.</summary>
    public static bool IsFull(LogRoot root, int closedBytes) =>
        root.Closed.Length >= ClosedMax || root.Closed.Sum(static segment => segment.Size) > closedBytes;

    /// <summary>Raises the first index. The root then no longer names the parts below it.</summary>
    public static LogRoot Trim(LogRoot root, Boundary to) => to.Index <= root.First ? root : root with
    {
        First = to.Index,
        FirstOffset = to.Offset,
        Eras = [.. root.Eras.Where((_, i) => i + 1 == root.Eras.Length || root.Eras[i + 1].From > to.Index)],

        // A closed segment stays whole or goes, because somebody may have copied it.
        Closed = root.Closed.RemoveAll(segment => segment.Last < to.Index),
        Tail = root.Tail.RemoveAll(batch => batch.Next <= to.Index),
        Chunks =
        [
            .. from range in root.Chunks
               where range.Last >= to.Chunk
               select range with { First = Math.Max(range.First, to.Chunk) },
        ],
    };

    /// <summary>False if the log has a newer snapshot, or lacks entries that would have to follow this one.</summary>
    public static bool TakesSnapshot(LogRoot root, long index, long version) =>
        index >= root.First && (root.Snapshot is not { } kept
            || index > kept.Index || (index == kept.Index && version >= kept.Version));

    /// <summary>Sets the snapshot, and trims in the same change.</summary>
    public static LogRoot SetSnapshot(LogRoot root, StoredSnapshot snapshot, Boundary? trim) =>
        (trim is { } to ? Trim(root, to) : root) with { Snapshot = snapshot };

    /// <summary>Puts a snapshot in the place of all entries, and of the former snapshot.</summary>
    public static LogRoot Replace(LogRoot root, Blob snapshot) =>
        SetSnapshot(root, new(root.Next, root.Version + 1, snapshot), root.End) with { Version = root.Version + 1 };

    /// <summary>Names an upload before its first chunk exists.</summary>
    /// <param name="root">The root.</param>
    /// <param name="id">Random.</param>
    /// <param name="chunks">How many chunk numbers to reserve for a batch; 0 for a snapshot.</param>
    /// <param name="now">The time of day.</param>
    public static LogRoot Announce(LogRoot root, Guid id, int chunks, DateTimeOffset now) => root with
    {
        NextChunk = root.NextChunk + chunks,
        Uploads =
        [
            .. root.Uploads.TakeLast(UploadsMax - 1),
            new(id, now, chunks == 0 ? null : new(root.ChunkId, root.NextChunk, root.NextChunk + chunks - 1)),
        ],
    };

    /// <summary>False if the collector may have deleted chunks of the upload. It must then begin again.</summary>
    public static bool IsPending(LogRoot root, Guid upload) => root.Uploads.Any(pending => pending.Id == upload);

    /// <summary>Ends abandoned uploads. Otherwise one crash would keep all later chunks from being trimmed.</summary>
    public static LogRoot EndOldUploads(LogRoot root, DateTimeOffset now) => root.Uploads.IsEmpty
        ? root
        : root with { Uploads = root.Uploads.RemoveAll(upload => (now - upload.Time).Duration() > UploadAgeMax) };

    /// <summary>Ends an upload. Its chunks are garbage, unless the same change names them in another way.</summary>
    public static LogRoot EndUpload(LogRoot root, Guid upload) =>
        root with { Uploads = root.Uploads.RemoveAll(pending => pending.Id == upload) };

    /// <summary>
    /// Ends a reservation, and keeps all of its numbers named until a trim, used or not. A listing begins again when a
    /// root has dropped a name, so that of a busy log would otherwise never end.
    /// </summary>
    public static LogRoot EndReservation(LogRoot root, Guid upload) =>
        root.Uploads.FirstOrDefault(pending => pending.Id == upload).Chunks is { } reserved
            ? EndUpload(root, upload) with { Chunks = Cover(root.Chunks, reserved) }
            : root;

    /// <summary>
    /// Returns where a trim or a snapshot has left garbage: at the beginning of ranges, or in whole ones.
    /// </summary>
    public static IEnumerable<PartRange> Released(LogRoot before, LogRoot after) =>
        from range in before.Named
        let last = after.Named.Where(kept => kept.Id == range.Id && kept.Last >= range.First)
            .Aggregate(range.Last, static (least, kept) => Math.Min(least, kept.First - 1))
        where last >= range.First && (before.Segments > 0 || !before.Eras.Any(era => era.Id == range.Id))
        select range with { Last = last };

    private static ImmutableArray<PartRange> Cover(ImmutableArray<PartRange> ranges, PartRange added)
    {
        var (covered, spare) = (new List<PartRange>(), ChunkRangesMax - ranges.Length - 1);
        foreach (var next in ranges.Add(added).OrderBy(static range => range.First))
        {
            if (covered is [.., var last] && last.Id == next.Id && (next.First <= last.Last + 1 || spare < 0))
            {
                covered[^1] = last with { Last = Math.Max(last.Last, next.Last) };
                spare++;
            }
            else
            {
                covered.Add(next);
            }
        }

        return [.. covered];
    }
}
