using System.Runtime.CompilerServices;
using CasPaxos.Logs.Formats;
using CasPaxos.Logs.Rules;
using CasPaxos.Roots;

namespace CasPaxos.Logs.Storage;

/// <summary>Reads the entries and the snapshot that a root names. Only the root can explain a gap (rule 40).</summary>
internal sealed class EntryReader(RootRegister register)
{
    private const int SegmentsPerListingMax = 256;

    /// <summary>The last large batch. Otherwise each of its pages would download all of it.</summary>
    private readonly WeakReference<Download?> _download = new(null);

    private LogContext Context => register.Context;

    public async Task<LogPage> ReadPageAsync(
        LogRoot root, long from, int maxCount, int maxBytes, CancellationToken cancellationToken)
    {
        var (entries, bytes) = (new List<LogEntry>(), 0L);
        await foreach (var batch in BatchesAsync(root, from, SegmentsFor(root, maxCount, maxBytes), cancellationToken))
        {
            // A large batch is not downloaded only to fill up a page.
            if (entries.Count > 0 && batch.Content.Manifest is not null && bytes + batch.Bytes > maxBytes)
            {
                break;
            }

            foreach (var entry in await EntriesAsync(root, batch, from, maxCount - entries.Count, cancellationToken))
            {
                entries.Add(entry);
                if ((bytes += entry.Data.Length) >= maxBytes || entries.Count == maxCount)
                {
                    return Page();
                }
            }
        }

        return Page();

        LogPage Page() => new(entries, from + entries.Count, new LogState(root));
    }

    public async IAsyncEnumerable<LogEntry> ReadAsync(
        LogRoot root, long from, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var segments = SegmentsFor(root, int.MaxValue, Log.PageBytesDefault);
        await foreach (var batch in BatchesAsync(root, from, segments, cancellationToken))
        {
            foreach (var entry in await EntriesAsync(root, batch, from, int.MaxValue, cancellationToken))
            {
                yield return entry;
            }
        }
    }

    /// <summary>Returns the batch that contains an index below the root's next one.</summary>
    public ValueTask<Batch> BatchAtAsync(LogRoot root, long index, CancellationToken cancellationToken) =>
        BatchesAsync(root, index, segments: 1, cancellationToken).FirstAsync(cancellationToken);

    /// <summary>Finds the first batch that has reached a condition which all later ones have reached too.</summary>
    /// <returns>Its first retained index; the next index if there is no such batch.</returns>
    public async Task<long> SearchAsync(LogRoot root, Func<Batch, bool> hasReached, CancellationToken cancellationToken)
    {
        // Retention mostly finds nothing to trim, which the first batch shows.
        var (low, high) = (root.First, root.Next);
        for (var probe = low; low < high; probe = low + ((high - low) / 2))
        {
            try
            {
                var batch = await BatchAtAsync(root, probe, cancellationToken);
                (low, high) = hasReached(batch) ? (low, Math.Max(low, batch.Start.Index)) : (batch.Next, high);
            }
            catch (LogTrimmedException trimmed)
            {
                low = Math.Min(trimmed.First, high);
            }
        }

        return low;
    }

    public async Task<LogSnapshot> ReadSnapshotAsync(
        LogRoot root, StoredSnapshot snapshot, CancellationToken cancellationToken)
    {
        if (snapshot.Content.Manifest is not { } manifest)
        {
            return new LogSnapshot(snapshot.Index, snapshot.Content.Inline);
        }

        if (await DownloadAsync(manifest, cancellationToken) is { } data)
        {
            return new LogSnapshot(snapshot.Index, data);
        }

        var now = await register.ReadAsync(root.Id, cancellationToken);
        throw now.Snapshot?.Content.Manifest == manifest
            ? new LogDamagedException(root.Name, "A part of its snapshot is missing. Restore it from a backup.")
            : new LogTrimmedException(root.Name, $"the snapshot at index {snapshot.Index}", now.First);
    }

    /// <summary>Estimates from the log's averages how many segments fill a page.</summary>
    private static int SegmentsFor(LogRoot root, int maxCount, int maxBytes)
    {
        var share = Math.Min(maxCount / (root.Next + 1.0), maxBytes / (root.NextOffset + 1.0));
        return (int)Math.Clamp(Math.Ceiling(share * root.Segments) + 1, 1, SegmentsPerListingMax);
    }

    private async IAsyncEnumerable<Batch> BatchesAsync(
        LogRoot root, long from, int segments, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (from < root.First)
        {
            throw Trimmed(root, from);
        }

        while (from < root.Stored)
        {
            var listed = await ListAsync(root, from, segments, cancellationToken);
            if (listed.Count == 0)
            {
                throw await ExplainGapAsync(root, from, cancellationToken);
            }

            foreach (var batch in listed.SelectMany(static one => one.Batches).Where(batch => batch.Next > from))
            {
                if (batch.Start.Index > from)
                {
                    throw await ExplainGapAsync(root, from, cancellationToken);
                }

                yield return batch;
                from = batch.Next;
            }
        }

        foreach (var batch in root.Batches.Where(batch => batch.Next > from))
        {
            yield return batch;
        }
    }

    /// <summary>Lists segments from the one that should contain an index. Returns none only if there is none.</summary>
    private async Task<List<Segment>> ListAsync(LogRoot root, long from, int limit, CancellationToken cancellationToken)
    {
        var era = root.SegmentRanges.First(range => range.Last >= from);
        var range = new PartRange(era.Id, from, Math.Min(era.Last, root.Stored - 1));
        while (true)
        {
            var page = await Context.RetryAsync(
                root.Name,
                () => Context.Parts.ListAsync(register.Key, range, limit, withValues: true, cancellationToken),
                cancellationToken);
            if (page.Parts.Count > 0 || page.Next is not { } next || next > range.Last)
            {
                return LogContext.Parse(
                    root.Name, () => page.Parts.Select(part => Decode(part.Index, part.Value)).ToList());
            }

            // Only tombstones so far, as after a trim.
            (range, limit) = (range with { First = next }, SegmentsPerListingMax);
        }

        static Segment Decode(long last, ReadOnlyMemory<byte> value)
        {
            var segment = SegmentFormat.Decode(value);
            ByteReader.Require(segment.Last == last, "A segment lies under the wrong index.");
            return segment;
        }
    }

    private async ValueTask<List<LogEntry>> EntriesAsync(
        LogRoot root, Batch batch, long from, int maxCount, CancellationToken cancellationToken)
    {
        var content = batch.Content.Inline;
        if (batch.Content.Manifest is { } manifest)
        {
            if (!_download.TryGetTarget(out var download) || download.Manifest != manifest)
            {
                download = new Download(manifest, await DownloadAsync(manifest, cancellationToken)
                    ?? throw await ExplainGapAsync(root, Math.Max(from, batch.Start.Index), cancellationToken));
                _download.SetTarget(download);
                Context.Kept?.Add(download);
            }

            content = download.Bytes;
        }

        return LogContext.Parse(root.Name, () => SegmentFormat.DecodeEntries(batch, content, from, maxCount));
    }

    private Task<byte[]?> DownloadAsync(Manifest manifest, CancellationToken cancellationToken) => Context.RetryAsync(
        register.Name, () => Context.Parts.DownloadAsync(register.Key, manifest, cancellationToken), cancellationToken);

    private async Task<LogException> ExplainGapAsync(LogRoot root, long index, CancellationToken cancellationToken)
    {
        var now = await register.ReadAsync(root.Id, cancellationToken);
        return now.First > index ? Trimmed(now, index) : new LogDamagedException(
            root.Name,
            $"The part with entry {index} is missing. Restore it from a backup, or trim the log past the gap.");
    }

    private static LogTrimmedException Trimmed(LogRoot root, long index) =>
        new(root.Name, $"entry {index}", root.First);

    private sealed record Download(Manifest Manifest, byte[] Bytes);
}
