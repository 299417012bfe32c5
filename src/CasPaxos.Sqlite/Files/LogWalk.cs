using System.Buffers.Binary;
using Microsoft.Win32.SafeHandles;

namespace CasPaxos.Sqlite.Files;

/// <summary>
/// Checks the write-ahead log before SQLite reads it. SQLite uses the log up to the first frame that fails its
/// checksum, and silently ignores the rest. That is right if a crash has interrupted a commit. But if the frame was
/// damaged later, SQLite would lose commits that were confirmed.
/// </summary>
internal static class LogWalk
{
    /// <summary>Detects whether SQLite would ignore commits that were durable.</summary>
    /// <param name="path">The log.</param>
    /// <param name="durable">The last note of how far the log was durable.</param>
    /// <returns>The damage; null if there is none.</returns>
    public static string? FindDamage(string path, LogPosition durable)
    {
        if (!File.Exists(path) || new FileInfo(path).Length == 0)
        {
            return durable.End > LogFormat.HeadBytes
                ? $"its log {path} is missing or empty, and {durable.End} bytes of it are needed"
                : null;
        }

        using var log = File.OpenHandle(path, share: FileShare.ReadWrite, options: FileOptions.SequentialScan);
        Span<byte> head = stackalloc byte[LogFormat.HeadBytes];
        if (Read(log, head, 0) && head.ContainsAnyExcept((byte)0))
        {
            return FindDamage(log, head, durable) is { } found ? $"its log {path} {found}" : null;
        }

        // SQLite syncs the header before it writes the first frame. So a log with frames must have a header.
        return durable.End > 0 || RandomAccess.GetLength(log) > LogFormat.OffsetOf(1)
            ? $"its log {path} has lost its header"
            : null;
    }

    private static string? FindDamage(SafeFileHandle log, ReadOnlySpan<byte> head, LogPosition durable)
    {
        var magic = BinaryPrimitives.ReadUInt32BigEndian(head);
        var bigEndian = (magic & 1) != 0;
        var checksum = default(LogChecksum).Add(head[..24], bigEndian);
        if ((magic & ~1u) != LogFormat.Magic
            || checksum != LogChecksum.Read(head[24..])
            || BinaryPrimitives.ReadUInt32BigEndian(head[8..]) != LogFormat.PageBytes)
        {
            return "has a damaged header";
        }

        var salts = BinaryPrimitives.ReadUInt64BigEndian(head[16..]);
        var frame = new byte[LogFormat.FrameBytes];
        var good = 0;
        while (Read(log, frame, LogFormat.OffsetOf(good)) && IsGood(frame, salts, ref checksum, bigEndian))
        {
            good++;
        }

        var end = LogFormat.OffsetOf(good);
        if (durable.Salts == salts && durable.End > end)
        {
            return $"was durable up to byte {durable.End}, but can be read up to byte {end} only";
        }

        // Each commit is durable before the next one begins. So if a frame follows a commit, that commit and all frames
        // before it were durable. A bad frame among them was damaged later, and not by an interrupted commit.
        return FindLaterCommit(log, frame, good + 1, salts, bigEndian) is { } later
            ? $"has a damaged frame at byte {end}, before a commit at byte {LogFormat.OffsetOf(later)} that was durable"
            : null;
    }

    /// <summary>
    /// Finds a commit after a bad frame that has another frame after it. Returns the number of the commit's last frame.
    /// </summary>
    /// <remarks>
    /// The log may also contain frames of transactions that were rolled back. So a frame counts only if it continues
    /// the checksum that is stored in the frame before it.
    /// </remarks>
    private static int? FindLaterCommit(SafeFileHandle log, byte[] frame, int from, ulong salts, bool bigEndian)
    {
        int? commit = null;
        Span<byte> before = stackalloc byte[LogFormat.FrameHeadBytes];
        if (!Read(log, before, LogFormat.OffsetOf(from - 1)))
        {
            return null;
        }

        var checksum = LogChecksum.Read(before[16..]);
        for (var i = from; Read(log, frame, LogFormat.OffsetOf(i)); i++)
        {
            if (!IsGood(frame, salts, ref checksum, bigEndian))
            {
                (commit, checksum) = (null, LogChecksum.Read(frame.AsSpan(16)));
                continue;
            }

            if (commit is not null)
            {
                return commit;
            }

            commit = BinaryPrimitives.ReadUInt32BigEndian(frame.AsSpan(4)) != 0 ? i : null;
        }

        return null;
    }

    private static bool IsGood(ReadOnlySpan<byte> frame, ulong salts, ref LogChecksum checksum, bool bigEndian)
    {
        var next = checksum.AddFrame(frame, bigEndian);
        if (BinaryPrimitives.ReadUInt64BigEndian(frame[8..]) != salts || next != LogChecksum.Read(frame[16..]))
        {
            return false;
        }

        checksum = next;
        return true;
    }

    private static bool Read(SafeFileHandle log, Span<byte> buffer, long offset) =>
        RandomAccess.Read(log, buffer, offset) == buffer.Length;
}
