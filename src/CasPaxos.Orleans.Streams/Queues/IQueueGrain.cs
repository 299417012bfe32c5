using static System.FormattableString;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// The one appender of a queue. Its key is the number of the queue and the name of the provider. Clients may only
/// describe and append.
/// </summary>
[Alias("caspaxos.IQueueGrain")]
internal interface IQueueGrain : IGrainWithIntegerCompoundKey
{
    [Alias("Describe")]
    Task<ProviderLimits> DescribeAsync();

    /// <summary>Appends records in their order, and answers when a quorum has them.</summary>
    [Alias("Append"), ResponseTimeout("00:01:00")]
    Task<AppendReply> AppendAsync(AppendRequest request);

    /// <summary>Returns the checkpoint, at which a receiver begins.</summary>
    [Alias("Progress")]
    Task<QueueProgress> GetProgressAsync();

    /// <summary>Returns entries from an index, or from the first retained one after it.</summary>
    [Alias("Read"), ResponseTimeout("00:01:00")]
    Task<QueuePage> ReadAsync(long from);

    /// <summary>The same for the receiver. It waits up to two seconds for entries or for subscriptions.</summary>
    [Alias("Poll"), ResponseTimeout("00:01:00")]
    Task<QueuePage> PollAsync(long from);

    /// <summary>Raises the checkpoint. A receiver's last report is stored at once, others within a second.</summary>
    [Alias("Report")]
    Task ReportAsync(QueueProgress progress, bool isLast);

    /// <summary>Stores a dead letter under the number in its token. It may be repeated.</summary>
    [Alias("Bury"), ResponseTimeout("00:01:00")]
    Task BuryAsync(long number, [Immutable] byte[] record, string consumer, string error);

    /// <summary>Tells the receiver that a stream has a new subscriber, which may want a replay.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="start">Null if it is not known, so that the subscribers have to be asked.</param>
    [Alias("Subscribed")]
    Task SubscribedAsync(StreamId stream, SubscriptionStart? start);
}

/// <summary>Where a new subscriber has asked to begin.</summary>
/// <param name="Stream">Its stream.</param>
/// <param name="Subscription">Empty if all subscribers of the stream have to be asked.</param>
[GenerateSerializer, Immutable, Alias("caspaxos.SubscriptionStart")]
internal sealed record SubscriptionStart([property: Id(0)] StreamId Stream, [property: Id(1)] Guid Subscription)
{
    /// <summary>False if it says only that the stream has a new subscriber.</summary>
    [Id(2)]
    public bool IsNamed { get; init; }

    [Id(3)]
    public bool IsEarliest { get; init; }

    /// <summary>The sequence number of the token; null for the earliest or the latest event.</summary>
    [Id(4)]
    public long? Number { get; init; }

    [Id(5)]
    public int Event { get; init; }

    /// <summary>True if the grain has stayed active, so that it may be called although it has no event.</summary>
    [Id(6)]
    public bool IsActive { get; init; }

    public static SubscriptionStart Unknown(StreamId stream) => new(stream, Guid.Empty) { IsNamed = true };
}

/// <summary>The settings that producers need.</summary>
/// <param name="Queues">The current number of queues.</param>
/// <param name="EventBytesMax">See the options.</param>
/// <param name="PublishTimeout">See the options.</param>
[GenerateSerializer, Immutable, Alias("caspaxos.ProviderLimits")]
internal sealed record ProviderLimits(
    [property: Id(0)] int Queues, [property: Id(1)] int EventBytesMax, [property: Id(2)] TimeSpan PublishTimeout)
{
    /// <summary>The number of queues before the first growth.</summary>
    [Id(3)]
    public int FirstQueues { get; init; }

    /// <param name="options">The settings of the silo.</param>
    /// <param name="counts">The numbers of queues that the provider has had; none if it is new.</param>
    public static ProviderLimits Of(CasPaxosStreamOptions options, int[] counts) =>
        new(counts.LastOrDefault(options.Queues), options.EventBytesMax, options.PublishTimeout)
        {
            FirstQueues = counts.FirstOrDefault(options.Queues),
        };

    /// <summary>Returns the queue that a stream had at first. Its splits lead to the current one.</summary>
    public int FirstQueueOf(StreamId stream) => EventRecord.QueueOf(stream, FirstQueues);

    /// <summary>Says why a record is too large; null if it is not.</summary>
    public string? FindExcess(StreamId stream, int bytes) => bytes <= EventBytesMax ? null
        : Invariant($"The event for stream '{stream}' has {bytes:N0} bytes, and the limit is {EventBytesMax:N0}. ") +
            "Nothing was stored. Publish less at a time, or raise " +
            $"{nameof(CasPaxosStreamOptions.EventBytesMax)} on the silos.";
}

/// <summary>The records of one process for one queue.</summary>
/// <param name="Session">
/// The activation for which the request is meant. Another one does nothing: it cannot know whether the sender has given
/// this request up and sent later ones.
/// </param>
/// <param name="Sender">A random id of the sender.</param>
/// <param name="Number">Rises with each request of the sender, and stays the same in a retry.</param>
/// <param name="Records">Encoded <see cref="EventRecord"/>s.</param>
[GenerateSerializer, Immutable, Alias("caspaxos.AppendRequest")]
internal sealed record AppendRequest(
    [property: Id(0)] Guid Session,
    [property: Id(1)] Guid Sender,
    [property: Id(2)] long Number,
    [property: Id(3)] byte[][] Records);

/// <summary>The answer to an append.</summary>
/// <param name="Session">If it differs from that of the request, nothing was done.</param>
/// <param name="Refusals">For each record, why it was not stored, or null. Null if all were stored.</param>
[GenerateSerializer, Immutable, Alias("caspaxos.AppendReply")]
internal sealed record AppendReply([property: Id(0)] Guid Session, [property: Id(1)] Exception?[]? Refusals)
{
    /// <summary>See <see cref="QueueLog.Splits"/>. The events of its heirs' streams were refused.</summary>
    [Id(2)]
    public int[]? Splits { get; init; }
}

/// <summary>How far delivery has come.</summary>
/// <param name="Delivered">All entries below this index are delivered, or are dead letters.</param>
/// <param name="Replays">Streams with a consumer that is still below it.</param>
[GenerateSerializer, Immutable, Alias("caspaxos.QueueProgress")]
internal sealed record QueueProgress([property: Id(0)] long Delivered, [property: Id(1)] Replay[] Replays)
{
    /// <summary>The same as the checkpoint, except for the streams that are behind.</summary>
    [Id(2)]
    public long Passed { get; init; }

    /// <summary>The streams with a consumer below <see cref="Passed"/>.</summary>
    [Id(3)]
    public StreamLag[] Behind { get; init; } = [];

    /// <summary>Names the history of the log to which the indexes belong.</summary>
    [Id(4)]
    public string Numbering { get; init; } = "";

    /// <summary>The queue delivers the streams that it has among so many; 0 if it has no others' entries.</summary>
    [Id(5)]
    public int Queues { get; init; }

    public bool Matches(QueueProgress? other) =>
        (Delivered, Passed, Numbering) == (other?.Delivered, other?.Passed, other?.Numbering)
        && Replays.AsSpan().SequenceEqual(other!.Replays) && Behind.AsSpan().SequenceEqual(other.Behind);
}

/// <summary>A stream, the oldest index that a consumer of it needs, and the size of its entries from there.</summary>
[GenerateSerializer, Immutable, Alias("caspaxos.StreamLag")]
internal readonly record struct StreamLag(
    [property: Id(0)] StreamId Stream, [property: Id(1)] long Index, [property: Id(2)] long Bytes);

/// <summary>A stream, and the oldest index that one of its consumers still needs.</summary>
[GenerateSerializer, Immutable, Alias("caspaxos.Replay")]
internal readonly record struct Replay([property: Id(0)] StreamId Stream, [property: Id(1)] long Index);

/// <summary>Consecutive entries of a queue.</summary>
/// <param name="From">The index of the first record. Above the requested one if retention has deleted that.</param>
/// <param name="Records">Encoded <see cref="EventRecord"/>s.</param>
/// <param name="End">The index that the next appended entry will get.</param>
[GenerateSerializer, Immutable, Alias("caspaxos.QueuePage")]
internal sealed record QueuePage(
    [property: Id(0)] long From, [property: Id(1)] byte[][] Records, [property: Id(2)] long End)
{
    /// <summary>For the receiver: streams with new subscribers.</summary>
    [Id(3)]
    public StreamId[] Subscribed { get; init; } = [];

    /// <summary>For the receiver: the checkpoint that the queue knows.</summary>
    [Id(4)]
    public long Delivered { get; init; }

    /// <summary>For the receiver: the second checkpoint that the queue knows. Null in other pages.</summary>
    [Id(5)]
    public long? Passed { get; init; }

    /// <summary>Names the history of the log.</summary>
    [Id(6)]
    public string Numbering { get; init; } = "";

    /// <inheritdoc cref="QueueProgress.Queues"/>
    [Id(7)]
    public int Queues { get; init; }

    /// <summary>For the receiver: the starts that new subscribers have named.</summary>
    [Id(8)]
    public SubscriptionStart[] Starts { get; init; } = [];
}
