using CasPaxos.Logs.Rules;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Roots;

namespace CasPaxos.Logs.Formats;

/// <summary>Checks that a file has every retained entry of each log, and its snapshot.</summary>
internal sealed class LogSurvey : ILogSurvey
{
    private readonly Dictionary<Guid, Segments> _eras = [];

    public void AddPart(RegisterKey root, PartId part, ReadOnlyMemory<byte> storedValue)
    {
        // Only the root tells segments from chunks, and it comes later. A chunk is never asked for as a segment.
        if (IsLog(root) && TryDecode(() => SegmentFormat.Decode(PartKeys.Unwrap(root, storedValue))) is { } segment
            && segment.Last == part.Index)
        {
            if (!_eras.TryGetValue(part.Id, out var era))
            {
                _eras[part.Id] = era = new Segments();
            }

            era.Add(segment);
        }
    }

    public string? FindGap(RegisterKey key, ReadOnlyMemory<byte> value, Func<Manifest, bool> hasAll)
    {
        if (!IsLog(key) || TryDecode(() => LogRootFormat.Decode(value)) is not { } root)
        {
            return null;
        }

        var large = root.Batches.Select(LargeBatch.Of).OfType<LargeBatch>().ToList();
        foreach (var range in root.SegmentRanges)
        {
            var era = _eras.Remove(range.Id, out var found) ? found : new Segments();
            var last = Math.Min(range.Last, root.Stored - 1);
            if (era.FindFirstMissing(range.First) is var missing && missing <= last)
            {
                return Lacks(missing);
            }

            // A restored log has left the later segments of an era behind.
            large.AddRange(era.Large.Where(batch => batch.First <= last));
        }

        return large.Find(batch => batch.Next > root.First && !hasAll(batch.Manifest)) is { } torn
            ? Lacks(Math.Max(torn.First, root.First))
            : root.Snapshot?.Content.Manifest is { } snapshot && !hasAll(snapshot)
                ? "The file lacks a part of this log's snapshot."
                : null;

        static string Lacks(long index) => $"The file lacks the part with entry {index} of this log.";
    }

    public byte[]? Renew(ReadOnlyMemory<byte> root, Guid id) =>
        TryDecode(() => LogRootFormat.Encode(WriterRules.Renew(LogRootFormat.Decode(root), id)));

    private static bool IsLog(RegisterKey key) => key.Text.StartsWith(LogKeys.Prefix, StringComparison.Ordinal);

    private static T? TryDecode<T>(Func<T> decode)
        where T : class
    {
        try
        {
            return decode();
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private sealed record LargeBatch(long First, long Next, Manifest Manifest)
    {
        public static LargeBatch? Of(Batch batch) =>
            batch.Content.Manifest is { } manifest ? new(batch.Start.Index, batch.Next, manifest) : null;
    }

    /// <summary>The segments of one era. They mostly come in order, so their memory does not grow with a log.</summary>
    private sealed class Segments
    {
        private readonly List<(long First, long Next)> _runs = [];

        public List<LargeBatch> Large { get; } = [];

        public void Add(Segment segment)
        {
            var (first, next) = (segment.Batches[0].Start.Index, segment.Last + 1);
            if (_runs is [.., var last] && last.Next == first)
            {
                _runs[^1] = (last.First, next);
            }
            else
            {
                _runs.Add((first, next));
            }

            Large.AddRange(segment.Batches.Select(LargeBatch.Of).OfType<LargeBatch>());
        }

        public long FindFirstMissing(long from) =>
            _runs.Order().Aggregate(from, static (at, run) => run.First <= at ? Math.Max(at, run.Next) : at);
    }
}
