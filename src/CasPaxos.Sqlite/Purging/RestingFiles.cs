using System.Buffers.Binary;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Storage;
using SQLitePCL;

namespace CasPaxos.Sqlite.Purging;

/// <summary>
/// The files of a store while its writer rests, and the database has all of the log. SQLite offers no way to write a
/// page, so this class writes through SQLite's open files. It is valid until the writer's next transaction.
/// </summary>
internal sealed class RestingFiles
{
    /// <summary>SQLite's own layer takes less than 128 KiB in one write.</summary>
    private const int FramesAtOnce = 31;

    private readonly Store _store;
    private readonly CheckedFiles _files;
    private readonly FileLayer.FileBelow _main;
    private readonly FileLayer.FileBelow _log;
    private readonly byte[] _head;
    private readonly long _end;
    private readonly long _marginBytes;

    /// <summary>Only the writer may call this, between two transactions.</summary>
    /// <exception cref="StoreException">The log cannot be emptied now.</exception>
    public RestingFiles(Store store, CheckedFiles files, StoreLog log, Connection writer, long marginBytes)
    {
        store.Health.Check();
        log.Empty(writer, Checkpoint.Restart);
        _end = writer.LogFrames > 0
            ? LogFormat.OffsetOf(writer.LogFrames)
            : throw new StoreException("its log takes no commit, so it cannot be purged now. The disk may be full.");
        (_store, _files, _main, _log) = (store, files, writer.FileOf(FileKind.Main), writer.FileOf(FileKind.Log));
        (_head, _marginBytes) = (Read(_log, 0, LogFormat.HeadBytes), marginBytes);
    }

    /// <summary>They change when SQLite begins the log again.</summary>
    public ulong Salts => BinaryPrimitives.ReadUInt64BigEndian(_head.AsSpan(16));

    public byte[] ReadPage(uint number) => Read(_main, LogFormat.OffsetOfPage(number), LogFormat.PageBytes);

    /// <summary>
    /// Overwrites pages with others that mean the same to SQLite. A crash could tear a page. So they first go behind
    /// the end of the log, as a commit that only a recovery finds. SQLite's next commit makes it void (rule 53).
    /// </summary>
    /// <param name="pages">The pages, by number.</param>
    /// <param name="count">The number of pages in the file.</param>
    public void Overwrite(IReadOnlyList<(uint Number, byte[] Bytes)> pages, uint count)
    {
        if (pages.Count == 0)
        {
            return;
        }

        RequireRoom(2L * pages.Count * LogFormat.FrameBytes);
        Log(pages, count);
        try
        {
            foreach (var (number, bytes) in pages)
            {
                Check(_files.Overwrite(_main, bytes, LogFormat.OffsetOfPage(number)));
            }

            Check(_main.Sync(FileLayer.FullSync));
        }
        catch (StoreException failure)
        {
            _store.Health.End($"a purge could not overwrite a page ({failure.Message})"); // Keeps the log as it is.
            throw;
        }
    }

    /// <summary>Writes zeros over what earlier logs have left behind the end of this one.</summary>
    /// <param name="from">The bytes before this offset are done.</param>
    /// <param name="bytesMax">About the most bytes of this step.</param>
    /// <returns>The offset for the next step; null if there is none.</returns>
    public long? ClearLog(long from, long bytesMax)
    {
        RequireRoom(bytesMax);
        var zeros = new byte[FramesAtOnce * LogFormat.FrameBytes];
        var (offset, length) = (Math.Max(from, _end), new FileInfo($"{_store.Path}-wal").Length);
        for (var stop = Math.Min(length, offset + bytesMax); offset < stop; offset += zeros.Length)
        {
            Check(_log.Write(zeros.AsSpan(0, (int)Math.Min(zeros.Length, length - offset)), offset));
        }

        SyncLog();
        return offset < length ? offset : null;
    }

    private static byte[] Read(FileLayer.FileBelow file, long offset, int length)
    {
        var bytes = new byte[length];
        Check(file.Read(bytes, offset));
        return bytes;
    }

    private static void Check(int code)
    {
        if (code != raw.SQLITE_OK)
        {
            throw new StoreException($"a purge cannot read or write its files (SQLite's code {code}).") { Code = code };
        }
    }

    /// <summary>
    /// A file system that copies on write needs new blocks for a write in place. A failure of that write would stop the
    /// store, and all nodes purge at the same time.
    /// </summary>
    private void RequireRoom(long bytes)
    {
        var (free, needed) = (_store.FreeBytes, bytes + _marginBytes);
        if (free < needed && (free > 0 || !StoreCheck.HasRoom(_store.Path, needed))) // 0 may mean unknown.
        {
            throw new StoreException(
                $"its disk has {free} bytes left, but a purge needs {needed}. Free some space outside its folder.");
        }
    }

    private void Log(IReadOnlyList<(uint Number, byte[] Bytes)> pages, uint count)
    {
        var bigEndian = (BinaryPrimitives.ReadUInt32BigEndian(_head) & 1) != 0;
        var checksum = LogChecksum.Read(Read(_log, _end - LogFormat.FrameBytes, LogFormat.FrameHeadBytes).AsSpan(16));
        var (frames, offset) = (new byte[pages.Count * LogFormat.FrameBytes], _end);
        for (var i = 0; i < pages.Count; i++)
        {
            var frame = frames.AsSpan(i * LogFormat.FrameBytes, LogFormat.FrameBytes);
            BinaryPrimitives.WriteUInt32BigEndian(frame, pages[i].Number);
            BinaryPrimitives.WriteUInt32BigEndian(frame[4..], i == pages.Count - 1 ? count : 0);
            BinaryPrimitives.WriteUInt64BigEndian(frame[8..], Salts);
            pages[i].Bytes.CopyTo(frame[LogFormat.FrameHeadBytes..]);
            checksum = checksum.AddFrame(frame, bigEndian);
            BinaryPrimitives.WriteUInt32BigEndian(frame[16..], checksum.First);
            BinaryPrimitives.WriteUInt32BigEndian(frame[20..], checksum.Second);
        }

        for (var rest = frames.AsSpan(); !rest.IsEmpty;)
        {
            var length = Math.Min(rest.Length, FramesAtOnce * LogFormat.FrameBytes);
            Check(_log.Write(rest[..length], offset));
            offset += length;
            rest = rest[length..];
        }

        SyncLog();
    }

    private void SyncLog()
    {
        if (_log.Sync(FileLayer.FullSync) is not raw.SQLITE_OK and var code)
        {
            _store.Health.End("a sync of its log to the disk failed");
            Check(code);
        }
    }
}
