using System.Buffers.Binary;
using System.Collections.Immutable;

namespace CasPaxos.Records;

/// <summary>
/// The stored form of a <see cref="Lifetime"/>: a finalized operation of the record's own version (rule E7). Its id is
/// the stamp (4 bytes), the clock (2), F0 plus the format, "CPttl", and the seconds (4), all big-endian. So the id has
/// the version 15, which no UUID has.
/// </summary>
internal static class LifetimeEntry
{
    private const byte Format = 1;
    private const int IdBytes = 16, ClockStart = 4, MagicStart = 6, SecondsStart = 12;

    private static ReadOnlySpan<byte> Magic => [0xF0 + Format, 0x43, 0x50, 0x74, 0x74, 0x6C];

    /// <summary>Returns the finalized operations of a record as they are stored.</summary>
    public static ImmutableArray<FinalizedOperation> AddTo(RegisterRecord record)
    {
        if (record.Lifetime is not { } lifetime)
        {
            return record.Recent.Finalized;
        }

        Span<byte> id = stackalloc byte[IdBytes];
        BinaryPrimitives.WriteUInt32BigEndian(id, lifetime.Stamp);
        BinaryPrimitives.WriteUInt16BigEndian(id[ClockStart..], lifetime.Clock);
        Magic.CopyTo(id[MagicStart..]);
        BinaryPrimitives.WriteInt32BigEndian(id[SecondsStart..], lifetime.Seconds);
        return record.Recent.Finalized.Add(new(new(new Guid(id, bigEndian: true)), record.Version, Refusal: null));
    }

    /// <summary>A writer that knows no lifetimes keeps the entry, but raises the version. That ends it.</summary>
    public static Lifetime? Find(ImmutableArray<FinalizedOperation> stored, RecordHead head)
    {
        foreach (var entry in stored)
        {
            if (entry.Version == head.Version && !head.IsTombstone && Read(entry.Id) is { } lifetime)
            {
                return lifetime;
            }
        }

        return null;
    }

    /// <summary>Returns null for the id of an operation.</summary>
    public static Lifetime? Read(OperationId id)
    {
        Span<byte> bytes = stackalloc byte[IdBytes];
        id.Value.TryWriteBytes(bytes, bigEndian: true, out _);
        return bytes[MagicStart..].StartsWith(Magic)
            && BinaryPrimitives.ReadInt32BigEndian(bytes[SecondsStart..]) is > 0 and var seconds
            ? new(
                BinaryPrimitives.ReadUInt16BigEndian(bytes[ClockStart..]),
                BinaryPrimitives.ReadUInt32BigEndian(bytes),
                seconds)
            : null;
    }
}
