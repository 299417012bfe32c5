using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Grpc.Wire;

/// <summary>
/// Rows as one run of bytes, as <c>Rows.packed</c> describes it. As a message, each row is seven objects on each side,
/// and to collect them takes longer than to read the row from its file.
/// </summary>
internal static class PackedRows
{
    /// <summary>The most bytes in one reply. Larger arrays would each cause work for a full collection.</summary>
    public const int BytesMax = 80_000;

    /// <summary>A row with a value of this length fits into a reply with any key.</summary>
    public const int ValueBytesMax = BytesMax - HeadBytes - RegisterKey.BytesMax;

    private const int BallotBytes = sizeof(long) + 16;
    private const int BallotsAt = sizeof(ushort) + sizeof(uint);
    private const int HeadBytes = BallotsAt + (2 * BallotBytes);

    /// <summary>Returns a buffer that need not grow. A character has at most three bytes.</summary>
    public static ArrayBufferWriter<byte> NewBuffer(IEnumerable<ScannedRow> rows) => new((int)Math.Clamp(
        rows.Sum(static row => HeadBytes + (3L * row.Key.Text.Length) + row.Value.Length), 1, BytesMax));

    /// <summary>Adds a row, unless the bytes could then exceed <see cref="BytesMax"/>.</summary>
    public static bool TryWrite(ScannedRow row, ArrayBufferWriter<byte> target)
    {
        if (target.WrittenCount + row.Value.Length > ValueBytesMax)
        {
            return false;
        }

        var keyBytes = Encoding.UTF8.GetByteCount(row.Key.Text);
        var length = HeadBytes + keyBytes + row.Value.Length;
        var bytes = target.GetSpan(length);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes, (ushort)keyBytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[sizeof(ushort)..], row.Value.Length);
        Write(row.AcceptedBallot, bytes[BallotsAt..]);
        Write(row.Promised, bytes[(BallotsAt + BallotBytes)..]);
        Encoding.UTF8.GetBytes(row.Key.Text, bytes[HeadBytes..]);
        row.Value.Span.CopyTo(bytes[(HeadBytes + keyBytes)..]);
        target.Advance(length);
        return true;
    }

    /// <summary>Adds the rows to a list. Their values share the given bytes.</summary>
    /// <exception cref="MalformedException">A row is invalid, or is cut off.</exception>
    public static void Read(ReadOnlyMemory<byte> packed, List<ScannedRow> rows)
    {
        while (!packed.IsEmpty)
        {
            var head = Take(ref packed, HeadBytes).Span;
            var key = WireValues.ToKey(Take(ref packed, BinaryPrimitives.ReadUInt16LittleEndian(head)).Span);
            var value = Take(ref packed, BinaryPrimitives.ReadUInt32LittleEndian(head[sizeof(ushort)..]));
            rows.Add(new(key, ReadBallot(head[BallotsAt..]), value, ReadBallot(head[(BallotsAt + BallotBytes)..])));
        }
    }

    private static void Write(CasPaxos.Ballot ballot, Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt64LittleEndian(bytes, ballot.Counter);
        ballot.Proposer.Value.TryWriteBytes(bytes[sizeof(long)..], bigEndian: true, out _);
    }

    private static CasPaxos.Ballot ReadBallot(ReadOnlySpan<byte> bytes) =>
        WireValues.ToBallot(BinaryPrimitives.ReadInt64LittleEndian(bytes), bytes[sizeof(long)..BallotBytes]);

    private static ReadOnlyMemory<byte> Take(ref ReadOnlyMemory<byte> packed, uint length)
    {
        if (length > packed.Length)
        {
            throw new MalformedException($"A packed row needs {length} more bytes, but {packed.Length} are left.");
        }

        var taken = packed[..(int)length];
        packed = packed[taken.Length..];
        return taken;
    }
}
