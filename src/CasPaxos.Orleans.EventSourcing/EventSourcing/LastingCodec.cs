using System.Runtime.InteropServices;
using CasPaxos.Orleans.Storage;
using Orleans.Storage;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>
/// The stored form of a lasting snapshot, which is the only copy of what the trimmed events have done. It is written
/// and read like a grain state, so its type may change as far as the serializer allows.
/// </summary>
/// <param name="serializer">That of the events.</param>
/// <param name="formerSerializers">The types of other serializers whose snapshots it reads too.</param>
/// <param name="version">The setting <see cref="CasPaxosLogConsistencyOptions.SnapshotVersion"/>.</param>
/// <param name="binary">Null unless the serializer is Orleans' binary one.</param>
internal sealed class LastingCodec<TView>(
    IGrainStorageSerializer serializer,
    IEnumerable<string> formerSerializers,
    int version,
    BinaryInspector? binary = null)
    where TView : class
{
    /// <summary>Format 1 is the cache of <see cref="SnapshotCodec{TView}"/>.</summary>
    private const byte Format = 2;

    private string Name => $"{DefaultJson.Unwrap(serializer).GetType()}";

    /// <summary>False for a cache. A later format counts as lasting, and is refused when it is read.</summary>
    public static bool IsLasting(ReadOnlyMemory<byte> data) => data.Span is [>= Format, ..];

    /// <summary>Returns what the serializer has written.</summary>
    public static ReadOnlyMemory<byte> PayloadOf(ReadOnlyMemory<byte> data) => JournalSnapshot.PayloadOf(data);

    /// <exception cref="Exception">The state cannot be serialized, or would not come back as it is.</exception>
    public ReadOnlyMemory<byte> Encode(EventPosition at, TView state)
    {
        // This comes first: a graph that is too deep would overflow the stack of the serializer, and end the process.
        _ = StateGraph.TypesOf(state);
        var payload = serializer.Serialize(state);
        StateGraph.RequireEqual(state, serializer.Deserialize<TView>(payload));
        if (serializer is DefaultJson json)
        {
            // The events are deleted, so the state must be whole after a rollback to release 0.8 too.
            StateGraph.RequireEqual(state, json.AsOrleans.Deserialize<TView>(payload));
        }

        var stream = new MemoryStream(payload.ToMemory().Length + 256);
        using var writer = new BinaryWriter(stream);
        writer.Write(Format);
        writer.Write(version);
        writer.Write(at.Start);
        writer.Write(at.StartVersion);
        writer.Write(Name);
        writer.Write(payload.ToMemory().Span);
        return stream.GetBuffer().AsMemory(0, (int)stream.Length);
    }

    /// <returns>
    /// With the state: 0 if it was saved under today's version of snapshots, and more if under a later one.
    /// </returns>
    /// <exception cref="Exception">It cannot be read. The message says why.</exception>
    public (TView State, EventPosition At, int VersionOrder) Decode(long index, ReadOnlyMemory<byte> data)
    {
        var bytes = MemoryMarshal.TryGetArray(data, out var array) ? array : data.ToArray();
        using var reader = new BinaryReader(new MemoryStream(bytes.Array!, bytes.Offset, bytes.Count));
        if (reader.ReadByte() is var format and not Format)
        {
            throw new InvalidDataException($"It has format {format}, and this silo reads {Format}. Upgrade the silo.");
        }

        var order = reader.ReadInt32().CompareTo(version);
        var at = new EventPosition(index, reader.ReadInt64(), reader.ReadInt32());
        if (at.Start < 0 || at.Start > index || at.StartVersion < 0
            || index - at.Start > int.MaxValue - at.StartVersion)
        {
            throw new InvalidDataException("Its position is impossible. Restore the log from a backup.");
        }

        RequireSerializer(reader.ReadString());
        return (Deserialize(data[(int)reader.BaseStream.Position..]), at, order);
    }

    /// <summary>Another serializer may skip what it does not know, and return a state without it.</summary>
    private void RequireSerializer(string written)
    {
        if (written != Name && !formerSerializers.Any(name => name.Trim() == written))
        {
            throw new InvalidDataException(
                $"It was written by the serializer {written}, and GrainStorageSerializer is {Name}. " +
                "Set the former one again. If the new one reads all that the former one wrote, add the former " +
                $"one's name to {nameof(CasPaxosLogConsistencyOptions.FormerSerializers)}.");
        }
    }

    private TView Deserialize(ReadOnlyMemory<byte> payload)
    {
        try
        {
            return serializer.Deserialize<TView>(new(binary?.RoundDecimals(typeof(TView), payload) ?? payload))
                ?? throw new InvalidDataException("The serializer has returned null.");
        }
        catch (Exception failure)
        {
            throw new InvalidDataException(
                $"It cannot be read as {typeof(TView)}. Take back the change of that type. {failure.Message}");
        }
    }
}
