using System.Buffers.Binary;
using CasPaxos.Records;

namespace CasPaxos.Roots;

/// <summary>Describes a blob that is stored in parts of <see cref="ChunkBytes"/>, its chunks.</summary>
/// <param name="Id">The id of the chunks.</param>
/// <param name="First">The index of the first chunk. The others follow it.</param>
/// <param name="Length">The size of the blob, in bytes.</param>
/// <param name="Checksum">The CRC-32C of the blob.</param>
internal readonly record struct Manifest(Guid Id, long First, int Length, uint Checksum)
{
    /// <summary>The size of each chunk but the last. It is part of the stored format.</summary>
    public const int ChunkBytes = 256 * 1024;

    /// <summary>The size of what <see cref="Write"/> writes.</summary>
    public const int EncodedBytes = 32;

    /// <summary>The number of chunks.</summary>
    public int Count => CountOf(Length);

    /// <summary>The parts that a root must name to keep the blob.</summary>
    public PartRange Range => new(Id, First, First + Count - 1);

    /// <summary>Returns the number of chunks of a blob with so many bytes.</summary>
    public static int CountOf(int length) => (int)((length + (ChunkBytes - 1L)) / ChunkBytes);

    /// <summary>Describes a blob.</summary>
    public static Manifest Of(Guid id, long first, ReadOnlySpan<byte> blob) =>
        new(id, first, blob.Length, ValueChecksum.Add(uint.MaxValue, blob));

    /// <summary>Reads what <see cref="Write"/> has written.</summary>
    /// <exception cref="FormatException">The bytes are no manifest.</exception>
    public static Manifest Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < EncodedBytes)
        {
            throw new FormatException($"A manifest has {EncodedBytes} bytes, but this one has {bytes.Length}.");
        }

        var manifest = new Manifest(
            new Guid(bytes[..16], bigEndian: true),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]),
            BinaryPrimitives.ReadInt32LittleEndian(bytes[24..]),
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[28..]));
        return manifest is { First: >= 0 and <= long.MaxValue - int.MaxValue, Length: >= 0 }
            ? manifest
            : throw new FormatException(
                $"A manifest cannot have the first index {manifest.First} and the length {manifest.Length}.");
    }

    /// <summary>Writes the id, and then the other three numbers, little-endian.</summary>
    public void Write(Span<byte> bytes)
    {
        Id.TryWriteBytes(bytes, bigEndian: true, out _);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[16..], First);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[24..], Length);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[28..], Checksum);
    }

    /// <summary>Returns the part that holds a chunk, and the place of the chunk in the blob.</summary>
    /// <param name="number">0 to <see cref="Count"/> - 1.</param>
    public (PartId Part, int Offset, int Length) Chunk(int number) =>
        (new PartId(Id, First + number), number * ChunkBytes, Math.Min(ChunkBytes, Length - (number * ChunkBytes)));
}
