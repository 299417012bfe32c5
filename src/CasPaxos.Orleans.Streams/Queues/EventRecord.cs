using System.Buffers.Binary;
using System.Text;
using Orleans.Serialization;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// An entry of a queue's log: the events of one call of a producer. Only consumers need the types of the events.
/// </summary>
/// <remarks>
/// Format 1: the format as a byte; the number of events and the lengths of namespace, key and context, as 32 bits in
/// little-endian order; these three parts; the events. Context and events are in Orleans' serialization.
/// </remarks>
/// <param name="Stream">The stream.</param>
/// <param name="Count">The number of events; at least 1.</param>
/// <param name="Context">The producer's request context; empty if it had none.</param>
/// <param name="Events">The events, as an array of objects.</param>
internal readonly record struct EventRecord(
    StreamId Stream, int Count, ReadOnlyMemory<byte> Context, ReadOnlyMemory<byte> Events)
{
    private const byte Format = 1;
    private const int HeaderBytes = 1 + (4 * sizeof(int));

    public static EventRecord Of(
        StreamId stream, object?[] events, Dictionary<string, object>? context, Serializer serializer) => new(
        stream,
        events.Length,
        context is { Count: > 0 } ? serializer.SerializeToArray(context) : [],
        serializer.SerializeToArray(events));

    /// <summary>Returns null if the bytes are damaged, or have another format.</summary>
    public static EventRecord? TryRead(ReadOnlyMemory<byte> data)
    {
        if (data.Length < HeaderBytes || data.Span[0] != Format)
        {
            return null;
        }

        var (count, space, key, context) = (Number(0), Number(1), Number(2), Number(3));
        var body = data[HeaderBytes..];
        return count < 1 || space is < 0 or > ushort.MaxValue || key < 0 || context < 0
            || (long)space + key + context > body.Length
            ? null
            : new EventRecord(
                StreamOf(body.Span[..space], body.Span.Slice(space, key)),
                count,
                body.Slice(space + key, context),
                body[(space + key + context)..]);

        int Number(int field) => BinaryPrimitives.ReadInt32LittleEndian(data.Span[(1 + (field * sizeof(int)))..]);
    }

    /// <summary>Orleans accepts an empty key only as text.</summary>
    public static StreamId StreamOf(ReadOnlySpan<byte> space, ReadOnlySpan<byte> key) =>
        key.IsEmpty ? StreamId.Create(Encoding.UTF8.GetString(space), "") : StreamId.Create(space, key);

    /// <summary>Returns the queue of a stream. Stored events depend on this function, so it must not change.</summary>
    public static int QueueOf(StreamId stream, int queues) =>
        (int)(StableHash.ComputeHash(stream.FullKey.Span) % (uint)queues);

    public byte[] Encode()
    {
        var data = new byte[HeaderBytes + Stream.FullKey.Length + Context.Length + Events.Length];
        data[0] = Format;
        ReadOnlySpan<int> numbers = [Count, Stream.Namespace.Length, Stream.Key.Length, Context.Length];
        for (var field = 0; field < numbers.Length; field++)
        {
            BinaryPrimitives.WriteInt32LittleEndian(data.AsSpan(1 + (field * sizeof(int))), numbers[field]);
        }

        Stream.FullKey.CopyTo(data.AsMemory(HeaderBytes));
        Context.CopyTo(data.AsMemory(HeaderBytes + Stream.FullKey.Length));
        Events.CopyTo(data.AsMemory(data.Length - Events.Length));
        return data;
    }

    public object?[] ReadEvents(Serializer serializer) => EventReader.Of(serializer).Read<object?[]>(Events);

    public Dictionary<string, object>? ReadContext(Serializer serializer) =>
        Context.IsEmpty ? null : EventReader.Of(serializer).Read<Dictionary<string, object>>(Context);
}
