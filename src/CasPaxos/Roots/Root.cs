using System.Buffers.Binary;
using System.Collections.Immutable;

namespace CasPaxos.Roots;

/// <summary>
/// The value of a register that has parts. The root decides everything, and a part means nothing unless the root names
/// it. A name that has left the root never returns (rule 34). The collector reads only the header.
/// </summary>
/// <param name="Kind">What the body describes.</param>
/// <param name="Named">The parts that are in use.</param>
/// <param name="Pending">The ids of uploads in flight. The collector removes an id whose upload stands still.</param>
/// <param name="Body">Whatever the kind needs.</param>
/// <remarks>
/// Format: 8 bytes of magic; the format, 1; the kind; the numbers of ranges and of pending ids, in four bytes each; for
/// each range its id, first and last index; the pending ids; the body. Numbers are little-endian.
/// </remarks>
internal sealed record Root(
    RootKind Kind, ImmutableArray<PartRange> Named, ImmutableArray<Guid> Pending, ReadOnlyMemory<byte> Body)
{
    /// <summary>The number of the stored format of roots, and of the keys and values of their parts.</summary>
    public const byte Format = 1;

    private const int HeadBytes = 18;
    private const int IdBytes = 16;
    private const int RangeBytes = 32;

    /// <summary>FF, 00 and "CProot". No text and no grain state begins with FF.</summary>
    private static ReadOnlySpan<byte> Magic => [0xFF, 0x00, 0x43, 0x50, 0x72, 0x6F, 0x6F, 0x74];

    /// <summary>True if the value of a register is a root, in whatever format.</summary>
    public static bool IsRoot(ReadOnlySpan<byte> value) => value.StartsWith(Magic);

    /// <summary>Decodes what <see cref="Encode"/> has written.</summary>
    /// <exception cref="FormatException">The value is no root, is truncated, or has a newer format.</exception>
    public static Root Decode(ReadOnlyMemory<byte> value)
    {
        var bytes = value.Span;
        if (!IsRoot(bytes) || bytes.Length < HeadBytes)
        {
            throw new FormatException("The value does not begin with the header of a root.");
        }

        if (bytes[8] != Format)
        {
            throw new FormatException(
                $"The root has format {bytes[8]}, and this version reads only format {Format}. Use a newer version.");
        }

        long ranges = BinaryPrimitives.ReadUInt32LittleEndian(bytes[10..]);
        long ids = BinaryPrimitives.ReadUInt32LittleEndian(bytes[14..]);
        if (HeadBytes + (ranges * RangeBytes) + (ids * IdBytes) > bytes.Length)
        {
            throw new FormatException("The header of the root is truncated.");
        }

        var named = ImmutableArray.CreateBuilder<PartRange>((int)ranges);
        var pending = ImmutableArray.CreateBuilder<Guid>((int)ids);
        var at = HeadBytes;
        for (; named.Count < ranges; at += RangeBytes)
        {
            named.Add(new PartRange(
                new Guid(bytes.Slice(at, IdBytes), bigEndian: true),
                BinaryPrimitives.ReadInt64LittleEndian(bytes[(at + 16)..]),
                BinaryPrimitives.ReadInt64LittleEndian(bytes[(at + 24)..])));
        }

        for (; pending.Count < ids; at += IdBytes)
        {
            pending.Add(new Guid(bytes.Slice(at, IdBytes), bigEndian: true));
        }

        return new Root((RootKind)bytes[9], named.MoveToImmutable(), pending.MoveToImmutable(), value[at..]);
    }

    /// <summary>Returns the value of the register.</summary>
    public byte[] Encode()
    {
        var bytes = new byte[HeadBytes + (Named.Length * RangeBytes) + (Pending.Length * IdBytes) + Body.Length];
        Magic.CopyTo(bytes);
        (bytes[8], bytes[9]) = (Format, (byte)Kind);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(10), Named.Length);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(14), Pending.Length);
        var rest = bytes.AsSpan(HeadBytes);
        foreach (var range in Named)
        {
            range.Id.TryWriteBytes(rest, bigEndian: true, out _);
            BinaryPrimitives.WriteInt64LittleEndian(rest[16..], range.First);
            BinaryPrimitives.WriteInt64LittleEndian(rest[24..], range.Last);
            rest = rest[RangeBytes..];
        }

        foreach (var id in Pending)
        {
            id.TryWriteBytes(rest, bigEndian: true, out _);
            rest = rest[IdBytes..];
        }

        Body.Span.CopyTo(rest);
        return bytes;
    }
}
