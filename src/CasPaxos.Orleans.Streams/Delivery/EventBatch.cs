using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>Events of one entry on their way to one consumer. Its token is that of the last one.</summary>
[GenerateSerializer, Immutable, Alias("caspaxos.EventBatch"), SerializationCallbacks(typeof(OnDeserializedCallbacks))]
internal sealed class EventBatch(
    StreamId stream, byte[] record, int first, QueueToken token, Serializer serializer, StreamCursor cursor)
    : IBatchContainer, IOnDeserialized
{
    [NonSerialized]
    private readonly Delivery _delivery = new(cursor);

    [NonSerialized]
    private Serializer _serializer = serializer;

    [Id(0)]
    public StreamId StreamId { get; } = stream;

    [Id(1)]
    public byte[] Record { get; } = record;

    /// <summary>The number of its first event within the entry.</summary>
    [Id(2)]
    public int First { get; } = first;

    [Id(3)]
    public StreamSequenceToken SequenceToken { get; } = token;

    public long Index => SequenceToken.SequenceNumber;

    /// <summary>Exists only on the silo that delivers.</summary>
    public Delivery Delivery => _delivery;

    /// <summary>A token for which a new cursor begins exactly at an index, also below the checkpoint.</summary>
#pragma warning disable CA1822 // What a token must carry is the batch's knowledge.
    public StreamSequenceToken TokenBefore(long index) => new QueueToken(index - 1, int.MaxValue, TokenKind.Replayed);
#pragma warning restore CA1822

    /// <summary>As with Orleans' own providers, a consumer gets only the events that have its type.</summary>
    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>()
    {
        var events = EventRecord.TryRead(Record)!.Value.ReadEvents(_serializer);
        for (var place = First; place <= SequenceToken.EventIndex; place++)
        {
            if (events[place] is T || (events[place] is null && default(T) is null))
            {
                yield return new((T)events[place]!, new EventSequenceTokenV2(Index, place));
            }
        }
    }

    public bool ImportRequestContext()
    {
        if (EventRecord.TryRead(Record)!.Value.ReadContext(_serializer) is not { } context)
        {
            return false;
        }

        RequestContextExtensions.Import(context);
        return true;
    }

    void IOnDeserialized.OnDeserialized(DeserializationContext context) =>
        _serializer = context.ServiceProvider.GetRequiredService<Serializer>();
}

/// <summary>What <see cref="DeliveryFilter"/> has seen of the calls that deliver a batch.</summary>
internal sealed class Delivery(StreamCursor cursor)
{
    public StreamCursor Cursor => cursor;

    public bool HasSucceeded { get; set; }

    /// <summary>True if the cursor has given the batch up. Other threads read it.</summary>
    public bool IsOver { get; set; }

    public (GrainId Consumer, Exception Error)? Failure { get; set; }
}

/// <summary>Makes the pulling agent run the cursors of a stream. It is never delivered itself.</summary>
internal sealed class Arrival(StreamId stream, long index) : IBatchContainer
{
    public StreamId StreamId => stream;

    public StreamSequenceToken SequenceToken => new QueueToken(index, 0, TokenKind.Arrived);

    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>() => [];

    public bool ImportRequestContext() => false;
}
