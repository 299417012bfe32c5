using System.Globalization;
using CasPaxos.Logs;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// A queue, as the metadata of its log describes it. The checkpoint is part of the log's root, so no restore can
/// combine it with another log.
/// </summary>
internal sealed record StoredQueue(QueueName Name, LogState Log)
{
    /// <summary>The number of the provider's queues.</summary>
    public const string QueuesKey = "queues";

    /// <summary>The checkpoint: all entries below this index are delivered, or are dead letters.</summary>
    public const string DeliveredKey = "delivered";

    /// <summary>The offset of the checkpoint.</summary>
    public const string DeliveredOffsetKey = "offset";

    public const string DeadLettersKey = "dead";

    /// <summary>The streams with unfinished replays, and their indexes. The next silo continues them.</summary>
    public const string ReplaysKey = "replays";

    /// <summary>Present while the queue has to look at its dead letters again.</summary>
    public const string RequestKey = "request";

    public int Queues => (int)Number(QueuesKey);

    public long Delivered => Math.Clamp(Number(DeliveredKey), Log.First, Log.Next);

    public long DeliveredOffset => Math.Clamp(Number(DeliveredOffsetKey), Log.FirstOffset, Log.NextOffset);

    public int DeadLetters => (int)Number(DeadLettersKey);

    public long Lag => Log.Next - Delivered;

    public long LagBytes => Log.NextOffset - DeliveredOffset;

    public long RetainedBytes => Log.Bytes;

    public static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private long Number(string key) =>
        long.TryParse(Log.Metadata.GetValueOrDefault(key), CultureInfo.InvariantCulture, out var number) ? number : 0;
}

/// <summary>A dead letter: a log with one entry, and metadata that needs none of the application's types.</summary>
internal sealed record StoredLetter(LetterName Name, LogState Log)
{
    /// <summary>Present if the letter is to be published again.</summary>
    public const string ResendKey = "resend";

    private const int TextMax = 1000;

    public string Id => Name.Id;

    public string Stream => Log.Metadata.GetValueOrDefault("stream", "");

    public string Consumer => Log.Metadata.GetValueOrDefault("consumer", "");

    public string Error => Log.Metadata.GetValueOrDefault("error", "");

    public DateTimeOffset Time => Log.LastAppend ?? default;

    public long Bytes => Log.Bytes;

    public bool IsToBeResent => Log.Metadata.ContainsKey(ResendKey);

    public static Dictionary<string, string> Describe(string stream, string consumer, string error) =>
        new() { ["stream"] = Shorten(stream), ["consumer"] = Shorten(consumer), ["error"] = Shorten(error) };

    /// <summary>Also replaces broken surrogate pairs, which metadata cannot hold.</summary>
    private static string Shorten(string text) => string.Concat(text.EnumerateRunes().Take(TextMax));
}
