using System.Buffers.Binary;
using System.Numerics;

namespace CasPaxos.Records;

/// <summary>
/// The checksums of the values that acceptors store for one register (CRC-32C, rule 21). They cover the register's key,
/// the ballot of the accept, and the bytes of the value. The proposer computes them for each accept, and every reader
/// checks them. A damaged value does not count as an answer, so the other acceptors outvote it.
/// </summary>
/// <remarks>
/// A value has two checksums after its format and kind, at the same place in every format. One covers the first
/// <see cref="RecordHead.BytesMax"/> bytes, which is all that listings read. The other covers the whole value. Neither
/// covers the promise, which changes without the value.
/// </remarks>
internal readonly struct ValueChecksum
{
    /// <summary>The offset of the checksums in a value, after its format and kind.</summary>
    internal const int Offset = 2;

    /// <summary>The size of both checksums, in bytes.</summary>
    internal const int Bytes = 2 * sizeof(uint);

    private readonly uint _key;

    /// <summary>Makes the checksums for one register.</summary>
    /// <param name="key">
    /// The register. The checksums cover its key, so that the value of another register fails the check.
    /// </param>
    public ValueChecksum(RegisterKey key)
    {
        var utf8 = key.ToUtf8();
        _key = Add(BitOperations.Crc32C(uint.MaxValue, (uint)utf8.Length), utf8);
    }

    /// <summary>Writes the checksums into an encoded record, before an accept sends it.</summary>
    /// <param name="value">The whole encoded record; see <see cref="RecordCodec.Encode"/>.</param>
    /// <param name="ballot">The ballot of the accept.</param>
    public void Write(Span<byte> value, Ballot ballot)
    {
        var head = OfHead(value, ballot);
        BinaryPrimitives.WriteUInt32LittleEndian(value[Offset..], head);
        BinaryPrimitives.WriteUInt32LittleEndian(value[(Offset + sizeof(uint))..], OfRest(head, value));
    }

    /// <summary>True if an acceptor holds nothing, or exactly what a proposer sent.</summary>
    /// <param name="value">The whole value.</param>
    /// <param name="accepted">The ballot that the acceptor reports for the value; zero if nothing is accepted.</param>
    public bool IsIntact(ReadOnlySpan<byte> value, Ballot accepted) =>
        IsHeadIntact(value, accepted) && (accepted.IsZero
            || BinaryPrimitives.ReadUInt32LittleEndian(value[(Offset + sizeof(uint))..])
                == OfRest(OfHead(value, accepted), value));

    /// <summary>Checks only the beginning of a value. The rest may still be damaged.</summary>
    /// <param name="value">
    /// At least the first <see cref="RecordHead.BytesMax"/> bytes, or the whole value if it is shorter.
    /// </param>
    /// <param name="accepted">As for <see cref="IsIntact"/>.</param>
    public bool IsHeadIntact(ReadOnlySpan<byte> value, Ballot accepted) => accepted.IsZero
        ? value.IsEmpty
        : value.Length >= Offset + Bytes
            && BinaryPrimitives.ReadUInt32LittleEndian(value[Offset..]) == OfHead(value, accepted);

    private uint OfHead(ReadOnlySpan<byte> value, Ballot ballot)
    {
        Span<byte> proposer = stackalloc byte[16];
        ballot.Proposer.Value.TryWriteBytes(proposer, bigEndian: true, out _);
        var checksum = Add(BitOperations.Crc32C(_key, (ulong)ballot.Counter), proposer);
        checksum = Add(checksum, value[..Offset]);
        return Add(checksum, value[(Offset + Bytes)..Math.Min(value.Length, RecordHead.BytesMax)]);
    }

    private static uint OfRest(uint head, ReadOnlySpan<byte> value) =>
        value.Length > RecordHead.BytesMax ? Add(head, value[RecordHead.BytesMax..]) : head;

    internal static uint Add(uint checksum, ReadOnlySpan<byte> bytes)
    {
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
        {
            checksum = BitOperations.Crc32C(checksum, BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        }

        foreach (var one in bytes)
        {
            checksum = BitOperations.Crc32C(checksum, one);
        }

        return checksum;
    }
}
