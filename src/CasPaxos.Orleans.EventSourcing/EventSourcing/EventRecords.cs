using System.Buffers.Binary;
using CasPaxos.Orleans.Storage;
using Orleans.Storage;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>How far a grain has read its log. Indexes never fall, but a clear makes versions begin again.</summary>
/// <param name="Next">The index of the next entry.</param>
/// <param name="Start">The index after the latest origin; 0 if there is none.</param>
/// <param name="StartVersion">The version of that origin.</param>
internal readonly record struct EventPosition(long Next, long Start, int StartVersion)
{
    public int Version => checked(StartVersion + (int)(Next - Start));

    /// <summary>Returns the index of the event that follows a version.</summary>
    public long IndexOf(int version) => Start + version - StartVersion;
}

/// <summary>
/// The stored form of entries. An entry is an event, or an origin: a version and a state that replace everything
/// before them. A clear is an origin without a state.
/// </summary>
/// <param name="serializer">That of the events.</param>
/// <param name="binary">Null unless it is Orleans' binary serializer.</param>
internal sealed class EventRecords(IGrainStorageSerializer serializer, BinaryInspector? binary = null)
{
    private const byte EventKind = 1;
    private const byte OriginKind = 2;
    private const int OriginHeadBytes = 1 + sizeof(int);

    public static ReadOnlyMemory<byte> Cleared { get; } = new byte[] { OriginKind, 0, 0, 0, 0 };

    /// <summary>True if the serializer itself refuses what would not come back.</summary>
    public bool AreChecked => serializer is DefaultJson;

    public static bool IsOrigin(ReadOnlyMemory<byte> record) => record.Span is [OriginKind, _, _, _, _, ..];

    /// <summary>Returns what the serializer has written; empty for a clear.</summary>
    public static ReadOnlyMemory<byte> PayloadOf(ReadOnlyMemory<byte> record) =>
        record[(IsOrigin(record) ? OriginHeadBytes : 1)..];

    public ReadOnlyMemory<byte> OfEvent<TEvent>(TEvent raised) =>
        (byte[])[EventKind, .. serializer.Serialize(raised).ToMemory().Span];

    public ReadOnlyMemory<byte> OfOrigin<TView>(int version, TView state)
    {
        byte[] record = [.. Cleared.Span, .. serializer.Serialize(state).ToMemory().Span];
        BinaryPrimitives.WriteInt32LittleEndian(record.AsSpan(1), version);
        return record;
    }

    public TEvent ReadEvent<TEvent>(ReadOnlyMemory<byte> record) => record.Span is [EventKind, ..]
        ? Deserialize<TEvent>(record[1..])
        : throw new InvalidDataException("It is not an event, or a newer version of this package has written it.");

    public (int Version, TView State) ReadOrigin<TView>(ReadOnlyMemory<byte> record)
        where TView : new() =>
    (
        BinaryPrimitives.ReadInt32LittleEndian(record.Span[1..]),
        record.Length == OriginHeadBytes ? new TView() : Deserialize<TView>(record[OriginHeadBytes..])
    );

    private T Deserialize<T>(ReadOnlyMemory<byte> payload) =>
        serializer.Deserialize<T>(new BinaryData(binary?.RoundDecimals(typeof(T), payload) ?? payload))!;
}
