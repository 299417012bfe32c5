using System.Globalization;
using CasPaxos.Logs;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// A queue, as the metadata of its log describes it. The checkpoint is part of the log's root, so no restore can
/// combine it with another log.
/// </summary>
/// <remarks>
/// Format 1 names no format. A queue gets format 2 when its provider grows. That lacks <see cref="QueuesKey"/>, and may
/// have an origin and splits.
/// </remarks>
internal sealed record StoredQueue(QueueName Name, LogState Log)
{
    public const int Format = 2;

    /// <summary>In format 1, the number of the provider's queues.</summary>
    public const string QueuesKey = "queues";

    public const string OriginKey = "origin";

    public const string SplitsKey = "splits";

    /// <summary>The checkpoint: all entries below this index are delivered, or are dead letters.</summary>
    public const string DeliveredKey = "delivered";

    /// <summary>The offset of the checkpoint.</summary>
    public const string DeliveredOffsetKey = "offset";

    public const string DeadLettersKey = "dead";

    /// <summary>The streams with unfinished replays, and their indexes. The next silo continues them.</summary>
    public const string ReplaysKey = "replays";

    /// <summary>Present while the queue has to look at its dead letters again.</summary>
    public const string RequestKey = "request";

    private const string FormatKey = "format";
    private const string FirstQueuesKey = "first";

    /// <summary>The provider's number of queues when this one was created.</summary>
    /// <exception cref="InvalidOperationException">The format is unknown.</exception>
    public int FirstQueues => !Log.Metadata.ContainsKey(FormatKey) ? (int)Number(QueuesKey)
        : Number(FormatKey) == Format ? (int)Number(FirstQueuesKey)
        : throw new InvalidOperationException(
            $"The {Name} has format {Log.Metadata[FormatKey]}, but this silo reads only up to {Format}. Upgrade it.");

    /// <summary>The same, and then the number after each split of this queue.</summary>
    public int[] Counts => [FirstQueues, .. Splits.Select(static split => split.Queues)];

    /// <summary>The queue takes the events of the streams that it has among so many queues.</summary>
    public int Queues => Counts[^1];

    /// <summary>Null unless the queue has taken its streams from another.</summary>
    public QueueOrigin? Origin =>
        Log.Metadata.GetValueOrDefault(OriginKey) is { } text ? QueueOrigin.Parse(text) : null;

    public QueueSplit[] Splits => Array.ConvertAll(
        Log.Metadata.GetValueOrDefault(SplitsKey, "").Split(' ', StringSplitOptions.RemoveEmptyEntries),
        QueueSplit.Parse);

    /// <summary>False once the queue has trimmed an own entry, since the inherited ones are older.</summary>
    public bool KeepsInherited => Log.First <= Origin?.Begin.Index;

    /// <summary>Its oldest retained entry that is not inherited.</summary>
    public QueuePoint FirstOwn => KeepsInherited ? Origin!.Begin : new(Log.First, Log.FirstOffset);

    public long Delivered => Math.Clamp(Number(DeliveredKey), KeepsInherited ? long.MinValue : Log.First, Log.Next);

    public long DeliveredOffset =>
        Math.Clamp(Number(DeliveredOffsetKey), KeepsInherited ? long.MinValue : Log.FirstOffset, Log.NextOffset);

    public QueuePoint Checkpoint => new(Delivered, DeliveredOffset);

    public int DeadLetters => (int)Number(DeadLettersKey);

    public long Lag => Log.Next - Delivered;

    public long LagBytes => Log.NextOffset - DeliveredOffset;

    public long RetainedBytes => Log.Bytes;

    public static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    /// <summary>Returns metadata in format 2, with all other keys of the given one.</summary>
    public static Dictionary<string, string> Describe(int firstQueues, IReadOnlyDictionary<string, string>? metadata) =>
        new(metadata?.Where(static one => one.Key != QueuesKey) ?? [])
        {
            [FormatKey] = Text(Format),
            [FirstQueuesKey] = Text(firstQueues),
        };

    /// <summary>True if entries below an index may be retained.</summary>
    public bool KeepsBelow(long index) => KeepsInherited || Log.First < index;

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
