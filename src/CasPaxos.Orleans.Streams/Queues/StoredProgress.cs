using System.Globalization;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// The progress of single streams, in the metadata of a queue's log. Each append rewrites the metadata, so it has
/// limits. Silos that do not know the second checkpoint ignore it, and only repeat more events.
/// </summary>
internal static class StoredProgress
{
    /// <summary>The second checkpoint, and then the streams that it has passed.</summary>
    public const string PassedKey = "passed";

    /// <summary>
    /// Ends the replays while the second checkpoint is valid. Metadata that release 0.3 has stored may have such a
    /// checkpoint above a replay, and then lacks this.
    /// </summary>
    private const char Seal = ' ';

    /// <summary>This is enough for about a hundred replays.</summary>
    private const int ReplayBytesMax = 8 * 1024;

    /// <summary>This is enough for about 400 streams.</summary>
    private const int BehindBytesMax = 32 * 1024;

    private const int LagBytesMin = 6;

    public static QueueProgress Read(StoredQueue queue)
    {
        Replay[] replays =
        [
            .. Words(StoredQueue.ReplaysKey).Select(ReadLag).Select(static lag => new Replay(lag.Stream, lag.Index)),
        ];
        var progress = new QueueProgress(queue.Delivered, replays)
        {
            Passed = queue.Delivered,
            Numbering = QueueHistories.NumberingOf(queue.Log).Text,
        };
        if (!queue.Log.Metadata.GetValueOrDefault(StoredQueue.ReplaysKey, "").EndsWith(Seal)
            || Words(PassedKey) is not [var first, .. var behind] || Number(first) <= queue.Delivered)
        {
            return progress;
        }

        // A silo that has ignored the list may have raised the checkpoint since.
        var lags = behind.Select(ReadLag).Select(lag => lag with { Index = Math.Max(lag.Index, queue.Delivered) });
        return progress with { Passed = Number(first), Behind = [.. lags] };

        string[] Words(string key) =>
            queue.Log.Metadata.GetValueOrDefault(key, "").Split(' ', StringSplitOptions.RemoveEmptyEntries);
    }

    /// <summary>Returns the values of two keys, which must be stored together.</summary>
    public static (string Replays, string Passed) Write(QueueProgress progress) =>
        WritePassed(progress) is { Length: > 0 } passed
            ? (WriteReplays(progress) + Seal, passed)
            : (WriteReplays(progress), "");

    private static string WriteReplays(QueueProgress progress)
    {
        var bytes = 0;
        return string.Join(' ', progress.Replays
            .Select(static replay => Write(replay.Stream, replay.Index))
            .Order(StringComparer.Ordinal)
            .TakeWhile(text => (bytes += text.Length) <= ReplayBytesMax));
    }

    /// <summary>Returns nothing if the list is too long. A part of it would skip events of other streams.</summary>
    private static string WritePassed(QueueProgress progress)
    {
        if (progress.Passed <= progress.Delivered || progress.Behind.Length > BehindBytesMax / LagBytesMin)
        {
            return "";
        }

        var text = string.Join(' ', progress.Behind
            .Select(static lag => $"{Write(lag.Stream, lag.Index)}:{StoredQueue.Text(lag.Bytes)}")
            .Order(StringComparer.Ordinal)
            .Prepend(StoredQueue.Text(progress.Passed)));
        return text.Length <= BehindBytesMax ? text : "";
    }

    private static string Write(StreamId stream, long index) =>
        $"{Convert.ToBase64String(stream.Namespace.Span)}:{Convert.ToBase64String(stream.Key.Span)}:" +
        StoredQueue.Text(index);

    private static StreamLag ReadLag(string text)
    {
        var parts = text.Split(':');
        return new StreamLag(
            EventRecord.StreamOf(Convert.FromBase64String(parts[0]), Convert.FromBase64String(parts[1])),
            Number(parts[2]),
            parts.Length > 3 ? Number(parts[3]) : 0);
    }

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
