using CasPaxos.Logs.Formats;
using CasPaxos.Logs.Rules;

namespace CasPaxos.Orleans.Forgetting;

/// <summary>
/// What replaces the events of a forgotten grain: a new log that says that it was cleared. Without a log, the grain
/// would take over the record of Orleans' own provider again, which may be in a storage that is not ours. Pure.
/// </summary>
internal static class ClearedLog
{
    /// <summary>An origin with version 0 and no state, as <c>ClearLogAsync</c> appends it.</summary>
    private static readonly ReadOnlyMemory<byte> Cleared = new byte[] { 2, 0, 0, 0, 0 };

    /// <summary>An entry before the last clear makes the next activation clear that record too.</summary>
    private static readonly ReadOnlyMemory<byte>[] Entries = [Cleared, Cleared];

    private static readonly ReadOnlyMemory<byte> Content = SegmentFormat.EncodeEntries(Entries);

    /// <param name="name">The name of the log.</param>
    /// <param name="id">Random. So no activation takes this log for the one that it has read (rule 41).</param>
    /// <param name="now">The time of day.</param>
    public static byte[] Encode(string name, Guid id, DateTimeOffset now) => LogRootFormat.Encode(ContentRules.Append(
        WriterRules.BeginEra(new LogRoot(id, name), segmentId: id, chunkId: Guid.Empty),
        new Batch(id, default, Entries.Length, Entries.Length * Cleared.Length, now, new Blob(Content)),
        tailBytes: int.MaxValue));

    /// <summary>True for such a log, also after an activation has trimmed it.</summary>
    public static bool Is(ReadOnlyMemory<byte> value)
    {
        try
        {
            return LogRootFormat.Decode(value) is
            {
                Closed: [], Uploads: [], Tail: [{ Start.Index: 0 } only], Snapshot: null or { Content.Length: 0 },
            } && only.Content.Inline.Span.SequenceEqual(Content.Span);
        }
        catch (FormatException)
        {
            return false;
        }
    }
}
