using SQLitePCL;

namespace CasPaxos.Sqlite.Files;

/// <summary>
/// Joins the frames of a commit into one write to the log. SQLite writes the head and the page of each frame
/// separately, which doubles the time that a commit spends in the operating system. Only the writer uses it.
/// </summary>
/// <remarks>
/// The write of a commit's last page empties the buffer, and reports any failure. So SQLite still learns of a failed
/// write before it syncs. It writes no frame before a commit, because <c>cache_spill</c> is off.
/// </remarks>
internal sealed class FrameBuffer
{
    /// <summary>SQLite's own layer takes less than 128 KiB in one write.</summary>
    private const int FramesMax = 31;

    private readonly byte[] _frames = new byte[FramesMax * LogFormat.FrameBytes];
    private long _offset;
    private int _length;

    /// <summary>Writes to the log, now or with the last page of the commit.</summary>
    /// <returns>SQLite's result code.</returns>
    public int Write(FileLayer.FileBelow log, Span<byte> bytes, long offset)
    {
        var isHead = _length % LogFormat.FrameBytes == 0;
        var isExpected = (_length == 0 || offset == _offset + _length) && (isHead
            ? bytes.Length == LogFormat.FrameHeadBytes && LogFormat.FrameWithPageAt(offset + bytes.Length) is not null
            : bytes.Length == LogFormat.PageBytes);
        if (!isExpected)
        {
            return Flush(log) is not raw.SQLITE_OK and var failure ? failure : log.Write(bytes, offset);
        }

        _offset = offset - _length;
        bytes.CopyTo(_frames.AsSpan(_length));
        _length += bytes.Length;
        return !isHead && (_length == _frames.Length || EndsCommit()) ? Flush(log) : raw.SQLITE_OK;
    }

    /// <summary>Writes what the buffer holds.</summary>
    /// <returns>SQLite's result code.</returns>
    public int Flush(FileLayer.FileBelow log)
    {
        var frames = _frames.AsSpan(0, _length);
        _length = 0;
        return frames.IsEmpty ? raw.SQLITE_OK : log.Write(frames, _offset);
    }

    /// <summary>The second number in a frame's head is zero, except in the last frame of a commit.</summary>
    private bool EndsCommit() =>
        _frames.AsSpan(_length - LogFormat.FrameBytes + sizeof(int), sizeof(int)).ContainsAnyExcept((byte)0);
}
