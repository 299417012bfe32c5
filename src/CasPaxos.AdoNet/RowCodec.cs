using System.Buffers.Binary;
using CasPaxos.Acceptors;
using CasPaxos.Records;

namespace CasPaxos.AdoNet;

/// <summary>
/// The column <c>ballots</c> of a register: a checksum, both ballots, the length of the record and its first bytes. So
/// a listing without values never reads a record. The record has checksums of its own (rule 21).
/// </summary>
internal static class RowCodec
{
    private const int BallotBytes = 24;
    private const int PromisedAt = sizeof(uint);
    private const int AcceptedAt = PromisedAt + BallotBytes;
    private const int LengthAt = AcceptedAt + BallotBytes;
    private const int RecordAt = LengthAt + sizeof(int);

    public static byte[] Encode(RegisterKey key, AcceptorRow row)
    {
        var head = row.Value.Span[..Math.Min(row.Value.Length, RecordHead.BytesMax)];
        var bytes = new byte[RecordAt + head.Length];
        Write(bytes.AsSpan(PromisedAt), row.Promised);
        Write(bytes.AsSpan(AcceptedAt), row.Accepted);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(LengthAt), row.Value.Length);
        head.CopyTo(bytes.AsSpan(RecordAt));
        BinaryPrimitives.WriteUInt32BigEndian(bytes, Checksum(key, bytes));
        return bytes;
    }

    /// <summary>Returns the row, which is <see cref="AcceptorRow.Lost"/> if it fails its checksum (rule M15).</summary>
    /// <param name="key">The register.</param>
    /// <param name="stamp">The stamp of the row.</param>
    /// <param name="ballots">The column.</param>
    /// <param name="record">The whole record; null if it was not read.</param>
    public static StoredRow Decode(RegisterKey key, long stamp, byte[] ballots, byte[]? record)
    {
        if (ballots.Length < RecordAt || BinaryPrimitives.ReadUInt32BigEndian(ballots) != Checksum(key, ballots))
        {
            return new(key, stamp, AcceptorRow.Lost);
        }

        var value = record ?? ballots.AsMemory(RecordAt);
        return new(key, stamp, new(Read(ballots.AsSpan(PromisedAt)), Read(ballots.AsSpan(AcceptedAt)), value))
        {
            Bytes = record?.Length ?? BinaryPrimitives.ReadInt32BigEndian(ballots.AsSpan(LengthAt)),
        };
    }

    /// <summary>Reads a ballot that a trigger has copied from the column; zero if there is none.</summary>
    public static Ballot DecodeBallot(byte[] bytes) => bytes.Length == BallotBytes ? Read(bytes) : Ballot.Zero;

    private static uint Checksum(RegisterKey key, byte[] ballots) =>
        ValueChecksum.Add(ValueChecksum.Add(uint.MaxValue, key.ToUtf8()), ballots.AsSpan(PromisedAt));

    private static void Write(Span<byte> bytes, Ballot ballot)
    {
        BinaryPrimitives.WriteInt64BigEndian(bytes, ballot.Counter);
        ballot.Proposer.Value.TryWriteBytes(bytes[sizeof(long)..], bigEndian: true, out _);
    }

    private static Ballot Read(ReadOnlySpan<byte> bytes) => new(
        BinaryPrimitives.ReadInt64BigEndian(bytes), new(new Guid(bytes[sizeof(long)..BallotBytes], bigEndian: true)));
}
