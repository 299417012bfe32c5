using System.Buffers.Binary;
using System.Collections.Immutable;

namespace CasPaxos.Records;

/// <summary>
/// The stored form of a record, format 1. Integers are unsigned LEB128; ids are 16 bytes, big-endian. The fields are:
/// format (1 byte);
/// kind (1 byte): 1 live, 2 tombstone; plus 4 if it has finalized operations, 8 a reach, 16 a fence;
/// two checksums (4 bytes each, see <see cref="ValueChecksum"/>);
/// version, creation id, and the version at which the creation began;
/// the number of rounds, the number of ids of each round, and the ids;
/// if it has finalized operations: their number, and for each one its id, version and refusal (1 byte: 0 for none,
/// otherwise the reason plus 1);
/// if it has a reach: the reach, the number of fingerprints, and the fingerprints (2 bytes each, big-endian);
/// if it has a fence: its number, the length of its name, and the name in UTF-8;
/// the payload, up to the end. A <see cref="LifetimeEntry"/> is stored among the finalized operations.
/// </summary>
internal static class RecordCodec
{
    private const byte Format = 1;
    private const byte Live = 1;
    private const byte Tombstone = 2;
    private const byte WithFinalized = 4;
    private const byte WithReach = 8;
    private const byte WithFence = 16;
    private const int IdBytes = 16;
    private const int FingerprintBytes = 2;
    private const int VarintBytesMax = 10;
    private const int FinalizedBytesMax = IdBytes + VarintBytesMax + 1;

    /// <summary>
    /// True if the kind, which is the second byte, says that the record is a tombstone. Acceptors read nothing else of
    /// a record. <c>caspaxos.erase</c> in SQL does the same.
    /// </summary>
    public static bool IsTombstone(ReadOnlySpan<byte> bytes) =>
        bytes.Length > 1 && (bytes[1] & (Live | Tombstone)) == Tombstone;

    /// <summary>Encodes a record. The checksums are zero until <see cref="ValueChecksum.Write"/> is called.</summary>
    /// <returns>
    /// The bytes, and the record with its payload inside these bytes, so that later changes to the caller's buffer do
    /// not affect it.
    /// </returns>
    public static (Memory<byte> Bytes, RegisterRecord Record) Encode(RegisterRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        var recent = record.Recent;
        var head = RecordHead.BytesMax + (VarintBytesMax * (recent.Rounds.Length + 2)) + (IdBytes * recent.Ids.Length);
        var entries = LifetimeEntry.AddTo(record);
        var finalized = entries.IsEmpty ? 0 : VarintBytesMax + (entries.Length * FinalizedBytesMax);
        var reach = recent.Reach == 0 ? 0 : (2 * VarintBytesMax) + (FingerprintBytes * recent.Fingerprints.Length);
        var fence = record.Fence is null ? 0 : (2 * VarintBytesMax) + (3 * record.Fence.LockName.Length);
        var buffer = new byte[head + finalized + reach + fence + record.Payload.Length];
        var writer = new Writer(buffer);
        writer.Byte(Format);
        writer.Byte((byte)((record.IsTombstone ? Tombstone : Live)
            | (finalized > 0 ? WithFinalized : 0) | (reach > 0 ? WithReach : 0) | (fence > 0 ? WithFence : 0)));
        writer.Skip(ValueChecksum.Bytes);
        writer.Varint(record.Version);
        writer.Guid(record.CreationId);
        writer.Varint(record.CreationVersion);
        writer.Varint(recent.Rounds.Length);
        foreach (var round in recent.Rounds)
        {
            writer.Varint(round);
        }

        foreach (var id in recent.Ids)
        {
            writer.Guid(id.Value);
        }

        if (finalized > 0)
        {
            Write(ref writer, entries);
        }

        if (reach > 0)
        {
            writer.Varint(recent.Reach);
            writer.Varint(recent.Fingerprints.Length);
            foreach (var fingerprint in recent.Fingerprints)
            {
                writer.Fingerprint(fingerprint);
            }
        }

        if (record.Fence is { } token)
        {
            writer.Varint(token.Number);
            writer.Bytes(new RegisterKey(token.LockName).ToUtf8());
        }

        record.Payload.Span.CopyTo(buffer.AsSpan(writer.Position));
        var bytes = buffer.AsMemory(0, writer.Position + record.Payload.Length);
        return (bytes, record with { Payload = bytes[writer.Position..] });
    }

    /// <summary>Decodes a record. Its payload is a slice of the bytes.</summary>
    /// <exception cref="RecordFormatException">
    /// The bytes have another format, are truncated, or contradict each other.
    /// </exception>
    public static RegisterRecord Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new Reader(bytes.Span);
        var head = ReadHead(ref reader, out var flags);
        var creationVersion = reader.Varint();
        if (creationVersion < 0 || creationVersion > head.Version)
        {
            throw new RecordFormatException(
                $"The record has version {head.Version}, but its creation began at version {creationVersion}.");
        }

        var rounds = ImmutableArray.CreateBuilder<int>(reader.Count(limit: bytes.Length));
        var total = 0L;
        while (rounds.Count < rounds.Capacity)
        {
            var round = reader.Count(limit: bytes.Length / IdBytes);
            total += round;
            rounds.Add(round);
        }

        if (total > reader.Left / IdBytes || total > head.Version)
        {
            throw new RecordFormatException($"A record of version {head.Version} cannot have {total} operation ids.");
        }

        var ids = ImmutableArray.CreateBuilder<OperationId>((int)total);
        while (ids.Count < total)
        {
            ids.Add(new OperationId(reader.Guid()));
        }

        ImmutableArray<FinalizedOperation> finalized =
            (flags & WithFinalized) != 0 ? ReadFinalized(ref reader, head.Version) : [];
        var (reach, fingerprints) = (flags & WithReach) != 0
            ? ReadFingerprints(ref reader, head.Version - total)
            : (0, []);
        var fence = head.IsFenced ? ReadFence(ref reader) : null;
        if (head.IsTombstone && reader.Left > 0)
        {
            throw new RecordFormatException($"A tombstone has no payload; this one has {reader.Left} bytes.");
        }

        var recent = new RecentOperations(ids.MoveToImmutable(), rounds.MoveToImmutable())
        {
            Fingerprints = fingerprints,
            Reach = reach,
            Finalized = finalized.RemoveAll(static one => LifetimeEntry.Read(one.Id) is not null),
        };
        return new RegisterRecord(
            head.Version, head.CreationId, creationVersion, head.IsTombstone, bytes[^reader.Left..], recent)
        {
            Fence = fence,
            Lifetime = LifetimeEntry.Find(finalized, head),
        };
    }

    /// <summary>Decodes the head of a record from its first <see cref="RecordHead.BytesMax"/> bytes or more.</summary>
    /// <exception cref="RecordFormatException">The bytes have another format or are truncated.</exception>
    public static RecordHead DecodeHead(ReadOnlySpan<byte> bytes)
    {
        var reader = new Reader(bytes);
        return ReadHead(ref reader, out _);
    }

    private static void Write(ref Writer writer, ImmutableArray<FinalizedOperation> finalized)
    {
        writer.Varint(finalized.Length);
        foreach (var one in finalized)
        {
            writer.Guid(one.Id.Value);
            writer.Varint(one.Version);
            writer.Byte((byte)(one.Refusal is { } reason ? (int)reason + 1 : 0));
        }
    }

    private static ImmutableArray<FinalizedOperation> ReadFinalized(ref Reader reader, long versionMax)
    {
        var finalized = ImmutableArray.CreateBuilder<FinalizedOperation>(reader.Count(limit: reader.Left / IdBytes));
        while (finalized.Count < finalized.Capacity)
        {
            var id = new OperationId(reader.Guid());
            var version = reader.Varint();
            var reason = reader.Byte();
            if (version < 0 || version > versionMax || (reason > 0 && !Enum.IsDefined((RefusalReason)(reason - 1))))
            {
                throw new RecordFormatException(
                    $"The record has version {versionMax}, but it finalizes an operation at version {version} for " +
                    $"reason {reason}.");
            }

            finalized.Add(new FinalizedOperation(id, version, reason == 0 ? null : (RefusalReason)(reason - 1)));
        }

        return finalized.Count > 0
            ? finalized.MoveToImmutable()
            : throw new RecordFormatException(
                "The kind of the record says that it has finalized operations, but it has none.");
    }

    private static (int Reach, ImmutableArray<ushort> Fingerprints) ReadFingerprints(
        ref Reader reader, long changesMax)
    {
        var reach = reader.Count(limit: RecentOperations.ReachMax);
        var fingerprints = ImmutableArray.CreateBuilder<ushort>(reader.Count(limit: reader.Left / FingerprintBytes));
        if (reach == 0 || fingerprints.Capacity > Math.Min(reach, changesMax))
        {
            throw new RecordFormatException(
                $"The record has {fingerprints.Capacity} fingerprints, but its reach is {reach} and only " +
                $"{changesMax} changes can have one.");
        }

        while (fingerprints.Count < fingerprints.Capacity)
        {
            fingerprints.Add(reader.Fingerprint());
        }

        return (reach, fingerprints.MoveToImmutable());
    }

    private static FencingToken ReadFence(ref Reader reader) =>
        reader.Varint() is > 0 and var number && RegisterKey.TryFromUtf8(reader.Bytes(), out var name)
            ? new FencingToken(name.Text, number)
            : throw new RecordFormatException("The fence of the record has no valid number or name.");

    private static RecordHead ReadHead(ref Reader reader, out int flags)
    {
        var format = reader.Byte();
        if (format != Format)
        {
            throw new RecordFormatException(
                $"The record has format {format}. This version reads only format {Format}; install a newer version.");
        }

        var kindAndFlags = reader.Byte();
        flags = kindAndFlags & (WithFinalized | WithReach | WithFence);
        var kind = kindAndFlags & ~flags;
        if (kind is not (Live or Tombstone))
        {
            throw new RecordFormatException($"The record has kind {kind}. Valid kinds are {Live} and {Tombstone}.");
        }

        reader.Skip(ValueChecksum.Bytes);
        var head = new RecordHead(reader.Varint(), reader.Guid(), kind == Tombstone)
        {
            IsFenced = (flags & WithFence) != 0,
        };
        if (head.Version < (kind == Tombstone ? 0 : 1))
        {
            throw new RecordFormatException($"The record has version {head.Version}, but versions begin at 1.");
        }

        if (head.Version > RegisterRecord.VersionMax)
        {
            throw new RecordFormatException(
                $"The record has version {head.Version}, but the greatest version is {RegisterRecord.VersionMax}.");
        }

        return head;
    }

    private ref struct Writer(Span<byte> buffer)
    {
        private readonly Span<byte> _buffer = buffer;

        public int Position { get; private set; }

        public void Skip(int bytes) => Position += bytes;

        public void Byte(byte value) => _buffer[Position++] = value;

        public void Varint(long value)
        {
            var rest = (ulong)value;
            while (rest >= 0x80)
            {
                Byte((byte)(rest | 0x80));
                rest >>= 7;
            }

            Byte((byte)rest);
        }

        public void Bytes(ReadOnlySpan<byte> value)
        {
            Varint(value.Length);
            value.CopyTo(_buffer[Position..]);
            Position += value.Length;
        }

        public void Fingerprint(ushort value)
        {
            BinaryPrimitives.WriteUInt16BigEndian(_buffer[Position..], value);
            Position += FingerprintBytes;
        }

        public void Guid(Guid value)
        {
            value.TryWriteBytes(_buffer[Position..], bigEndian: true, out _);
            Position += IdBytes;
        }
    }

    private ref struct Reader(ReadOnlySpan<byte> buffer)
    {
        private ReadOnlySpan<byte> _rest = buffer;

        public readonly int Left => _rest.Length;

        public void Skip(int bytes) => Take(bytes);

        public byte Byte() => Take(1)[0];

        public ReadOnlySpan<byte> Bytes() => Take(Count(limit: Left));

        public ushort Fingerprint() => BinaryPrimitives.ReadUInt16BigEndian(Take(FingerprintBytes));

        public Guid Guid() => new(Take(IdBytes), bigEndian: true);

        public int Count(int limit)
        {
            var value = Varint();
            return value >= 0 && value <= limit
                ? (int)value
                : throw new RecordFormatException($"The record contains a count of {value}, but at most {limit} fit.");
        }

        public long Varint()
        {
            ulong value = 0;
            for (var shift = 0; shift < 64; shift += 7)
            {
                var next = Byte();
                value |= (ulong)(next & 0x7f) << shift;
                if (next < 0x80)
                {
                    // Each number has one valid form, and none overflows. Values with equal ballots are compared by
                    // their bytes.
                    return next == 0 && shift > 0 || (shift == 63 && next > 0)
                        ? throw new RecordFormatException("The record has a number that is not in its shortest form.")
                        : (long)value;
                }
            }

            throw new RecordFormatException("The record has a number of more than 64 bits.");
        }

        private ReadOnlySpan<byte> Take(int count)
        {
            if (_rest.Length < count)
            {
                throw new RecordFormatException("The record is truncated.");
            }

            var taken = _rest[..count];
            _rest = _rest[count..];
            return taken;
        }
    }
}
