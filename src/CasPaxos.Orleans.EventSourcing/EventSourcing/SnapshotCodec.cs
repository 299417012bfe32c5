using System.Runtime.InteropServices;
using Orleans.Serialization;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>
/// The stored form of a snapshot. A grain that was written for a provider without snapshots never had its state
/// serialized, nor had to keep its type stable. So neither is trusted.
/// </summary>
internal sealed class SnapshotCodec<TView>(Serializer serializer, int version)
    where TView : class
{
    private const byte Format = 1;

    /// <summary>
    /// Follows the name of the type in a cache that only one build may use.
    /// </summary>
    private const string OwnerPrefix = " of build ";

    /// <exception cref="Exception">The state cannot be serialized, or would not come back as it is.</exception>
    public ReadOnlyMemory<byte> Encode(EventPosition at, TView state, string? owner = null)
    {
        // This comes first: a graph that is too deep would overflow the stack of the serializer, and end the process.
        var types = StateGraph.TypesOf(state);
        var payload = serializer.SerializeToArray(state);
        StateGraph.RequireEqual(state, serializer.Deserialize<TView>(payload));

        var stream = new MemoryStream(payload.Length + 256);
        using var writer = new BinaryWriter(stream);
        writer.Write(Format);
        writer.Write(version);
        writer.Write(at.Start);
        writer.Write(at.StartVersion);
        writer.Write(owner is null ? $"{typeof(TView)}" : $"{typeof(TView)}{OwnerPrefix}{owner}");
        writer.Write(types.Count);
        foreach (var type in types)
        {
            writer.Write(TypeShape.NameOf(type));
            writer.Write(TypeShape.Of(type));
        }

        writer.Write(payload);
        return stream.GetBuffer().AsMemory(0, (int)stream.Length);
    }

    /// <exception cref="Exception">The snapshot does not fit today's types or settings.</exception>
    public (TView State, EventPosition At) Decode(long index, ReadOnlyMemory<byte> data) => Decode(index, data, out _);

    /// <summary>Also returns the only build that may use the snapshot; null for any.</summary>
    public (TView State, EventPosition At) Decode(long index, ReadOnlyMemory<byte> data, out string? owner)
    {
        var bytes = MemoryMarshal.TryGetArray(data, out var array) ? array : data.ToArray();
        using var reader = new BinaryReader(new MemoryStream(bytes.Array!, bytes.Offset, bytes.Count));
        Require(reader.ReadByte() == Format, "The format of snapshots");
        Require(reader.ReadInt32() == version, nameof(CasPaxosLogConsistencyOptions.SnapshotVersion));
        var at = new EventPosition(index, reader.ReadInt64(), reader.ReadInt32());
        var names = reader.ReadString().Split(OwnerPrefix);
        owner = names.ElementAtOrDefault(1);
        Require(names[0] == typeof(TView).ToString(), "The type of the state");
        for (var left = reader.ReadInt32(); left > 0; left--)
        {
            var name = reader.ReadString();
            Require(TypeShape.Matches(name, reader.ReadInt64()), name);
        }

        return (serializer.Deserialize<TView>(data[(int)reader.BaseStream.Position..])!, at);
    }

    private static void Require(bool isSame, string what)
    {
        if (!isSame)
        {
            throw new InvalidDataException($"{what} has changed.");
        }
    }
}
