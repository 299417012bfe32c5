using System.Runtime.InteropServices;

namespace CasPaxos.Orleans.Storage;

/// <summary>Finds the state in the snapshot of a journaled grain, without the grain's types.</summary>
internal static class JournalSnapshot
{
    private const byte CacheFormat = 1;

    /// <summary>The format, the version and the position come before the name of a type.</summary>
    private const int FixedBytes = 1 + sizeof(int) + sizeof(long) + sizeof(int);

    /// <summary>Returns what the serializer has written. That of a cache is always Orleans' binary one.</summary>
    /// <exception cref="IOException">The snapshot is too short.</exception>
    public static ReadOnlyMemory<byte> PayloadOf(ReadOnlyMemory<byte> data)
    {
        var bytes = MemoryMarshal.TryGetArray(data, out var array) ? array : data.ToArray();
        using var reader = new BinaryReader(new MemoryStream(bytes.Array!, bytes.Offset, bytes.Count));
        reader.BaseStream.Position = FixedBytes;
        _ = reader.ReadString();
        for (var types = data.Span[0] == CacheFormat ? reader.ReadInt32() : 0; types > 0; types--)
        {
            _ = reader.ReadString();
            _ = reader.ReadInt64();
        }

        return data[(int)reader.BaseStream.Position..];
    }
}
