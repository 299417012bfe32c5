using CasPaxos.Records;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Converts values that release b524865 stored. Its records have no checksums, and its tombstones have the time of the
/// deletion after the creation id. All other fields are those of <see cref="RecordCodec"/>.
/// </summary>
/// <remarks>
/// The format byte is 1 in both layouts, so only the format of the store says which one a value has. The result depends
/// on nothing but the row. So slots that hold the same bytes for one ballot still do, whenever each of them is
/// converted (rules 1 and 21).
/// </remarks>
internal static class FirstLayout
{
    private const int FormatAndKindBytes = 2;
    private const int ChecksumBytes = 8;
    private const int CreationIdBytes = 16;
    private const int KindMax = 6; // A tombstone with finalized operations.

    /// <summary>Converts the value of a row.</summary>
    /// <returns>
    /// Null if the bytes are no record. The caller keeps them: they fail their checksums, and are outvoted.
    /// </returns>
    public static byte[]? Convert(RegisterKey key, Ballot accepted, ReadOnlySpan<byte> value)
    {
        if (accepted.IsZero)
        {
            return value.IsEmpty ? [] : null;
        }

        if (value.Length < FormatAndKindBytes || value[1] > KindMax)
        {
            return null;
        }

        var headEnd = SkipNumber(value, FormatAndKindBytes) + CreationIdBytes;
        var rest = RecordCodec.IsTombstone(value) ? SkipNumber(value, headEnd) : headEnd;
        if (rest > value.Length)
        {
            return null;
        }

        byte[] converted =
        [
            .. value[..FormatAndKindBytes], .. new byte[ChecksumBytes], .. value[FormatAndKindBytes..headEnd],
            .. value[rest..],
        ];
        try
        {
            _ = RecordCodec.Decode(converted);
        }
        catch (RecordFormatException)
        {
            return null;
        }

        new ValueChecksum(key).Write(converted, accepted);
        return converted;
    }

    /// <summary>Returns the offset after a LEB128 number; it is beyond the value if the number is truncated.</summary>
    private static int SkipNumber(ReadOnlySpan<byte> value, int offset)
    {
        while (offset < value.Length && value[offset] >= 0x80)
        {
            offset++;
        }

        return offset + 1;
    }
}
