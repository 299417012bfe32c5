using System.Buffers.Binary;

namespace CasPaxos.Sqlite.Files;

/// <summary>The format of SQLite's write-ahead log (https://sqlite.org/fileformat2.html#walformat).</summary>
internal static class LogFormat
{
    /// <summary>The first number of a log. Its lowest bit is the byte order of the checksums.</summary>
    public const uint Magic = 0x377F0682;

    /// <summary>The size of a page, in bytes. The store uses no other size.</summary>
    public const int PageBytes = 4096;

    /// <summary>The size of the log's header, in bytes.</summary>
    public const int HeadBytes = 32;

    /// <summary>The size of a frame's header, in bytes. A page follows it.</summary>
    public const int FrameHeadBytes = 24;

    /// <summary>The size of a frame with its header, in bytes.</summary>
    public const int FrameBytes = FrameHeadBytes + PageBytes;

    /// <summary>Returns the offset of a frame in the log, in bytes.</summary>
    /// <param name="frame">The number of the frame. The first one is 0.</param>
    public static long OffsetOf(int frame) => HeadBytes + ((long)frame * FrameBytes);

    /// <summary>Returns the offset of a page in the database, in bytes. The first page is 1.</summary>
    public static long OffsetOfPage(uint page) => (page - 1L) * PageBytes;

    /// <summary>Returns the number of the frame whose page begins at an offset; null if no page begins there.</summary>
    public static int? FrameWithPageAt(long offset)
    {
        var (frame, rest) = Math.DivRem(offset - HeadBytes - FrameHeadBytes, FrameBytes);
        return rest == 0 && offset > HeadBytes ? (int)frame : null;
    }
}

/// <summary>A position in the log.</summary>
/// <param name="Salts">Identify the log. SQLite changes them whenever it starts again at the beginning.</param>
/// <param name="End">The end of the last frame, in bytes.</param>
internal readonly record struct LogPosition(ulong Salts, long End)
{
    /// <summary>The position of an empty log.</summary>
    public static readonly LogPosition None;
}

/// <summary>The checksum of the log. Each frame continues the checksum of the frame before it.</summary>
internal readonly record struct LogChecksum(uint First, uint Second)
{
    /// <summary>Reads a checksum from a header.</summary>
    public static LogChecksum Read(ReadOnlySpan<byte> stored) => new(
        BinaryPrimitives.ReadUInt32BigEndian(stored), BinaryPrimitives.ReadUInt32BigEndian(stored[4..]));

    /// <summary>Continues the checksum over a frame. Its salts and its own checksum are left out.</summary>
    public LogChecksum AddFrame(ReadOnlySpan<byte> frame, bool bigEndian) =>
        Add(frame[..8], bigEndian).Add(frame[LogFormat.FrameHeadBytes..], bigEndian);

    /// <summary>Continues the checksum over more bytes. Their number must be a multiple of 8.</summary>
    public LogChecksum Add(ReadOnlySpan<byte> bytes, bool bigEndian)
    {
        var (first, second) = this;
        for (; !bytes.IsEmpty; bytes = bytes[8..])
        {
            var (one, two) = bigEndian
                ? (BinaryPrimitives.ReadUInt32BigEndian(bytes), BinaryPrimitives.ReadUInt32BigEndian(bytes[4..]))
                : (BinaryPrimitives.ReadUInt32LittleEndian(bytes), BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..]));
            first = unchecked(first + one + second);
            second = unchecked(second + two + first);
        }

        return new(first, second);
    }
}
