using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>Events of one entry on their way to one consumer. Its token is that of the last one.</summary>
[GenerateSerializer, Immutable, Alias("caspaxos.EventBatch"), SerializationCallbacks(typeof(OnDeserializedCallbacks))]
internal sealed class EventBatch(
    StreamId stream, QueueEntry entry, int first, QueueToken token, Serializer serializer, StreamCursor cursor)
    : IBatchContainer, IOnDeserialized
{
    [NonSerialized]
    private readonly Delivery _delivery = new(cursor);

    [NonSerialized]
    private readonly long _index = entry.Index;

    [NonSerialized]
    private Serializer _serializer = serializer;

    [Id(0)]
    public StreamId StreamId { get; } = stream;

    [Id(1)]
    public byte[] Record { get; } = entry.Record;

    /// <summary>The number of its first event within the entry.</summary>
    [Id(2)]
    public int First { get; } = first;

    [Id(3)]
    public StreamSequenceToken SequenceToken { get; } = token;

    /// <summary>Its index in the log. Exists only on the silo that delivers.</summary>
    public long Index => _index;

    /// <summary>Exists only on the silo that delivers.</summary>
    public Delivery Delivery => _delivery;

    /// <summary>A token for which a new cursor begins exactly at an index, also below the checkpoint.</summary>
    public StreamSequenceToken TokenBefore(long index) =>
        new QueueToken(Delivery.Cursor.Cache.Numbering.NumberOf(index) - 1, int.MaxValue, TokenKind.Replayed);

    /// <summary>As with Orleans' own providers, a consumer gets only the events that have its type.</summary>
    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>()
    {
        var events = EventRecord.TryRead(Record)!.Value.ReadEvents(_serializer);
        for (var place = First; place <= SequenceToken.EventIndex; place++)
        {
            if (events[place] is T || (events[place] is null && default(T) is null))
            {
                yield return new((T)events[place]!, new EventSequenceTokenV2(SequenceToken.SequenceNumber, place));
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
