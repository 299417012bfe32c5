using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.IO.Hashing;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Files;

/// <summary>
/// The files of one store. Every page has a checksum in its last 8 bytes, which SQLite does not use, as in SQLite's own
/// "checksum VFS". The checksum detects damaged, lost and misplaced pages, so they are never used as data (rule 21).
/// Pages that are read from the log are compared with the pages that this process has written to it.
/// </summary>
internal sealed class CheckedFiles(StoreLock note, FileLayer? below = null) : FileLayer(below)
{
    /// <summary>The bytes at the end of each page that are reserved for its checksum.</summary>
    public const int ReservedBytes = sizeof(ulong);

    private const int DamagedPage = IoError | (32 << 8); // SQLITE_IOERR_DATA
    private const int ShortRead = IoError | (2 << 8); // SQLITE_IOERR_SHORT_READ
    private const int SmallestPage = 512;

    private readonly FrameBuffer _frames = new();
    private readonly Lock _overwriting = new();
    private volatile ConcurrentQueue<uint>? _written;
    private volatile bool _hasOverwritten;
    private ulong[] _logged = []; // The checksum of the page in each frame of the log; 0 if unknown.
    private ulong _salts;
    private long _logEnd;
    private nint _writer; // The log as the writer has opened it.
    private bool _hasNews; // True if the writer has written frames since its last sync.
    private volatile string? _damage;
    private volatile string? _failedSync;
    private long _lastSync;
    private long _syncedAt;

    /// <summary>The damage that was found; null if none. A damaged store must not answer any more.</summary>
    public string? Damage => _damage;

    /// <summary>
    /// Which sync has failed; null if none. The content of the disk is then unknown: the operating system may regard
    /// data as written that is not, so a later sync can succeed without writing it.
    /// </summary>
    public string? FailedSync =>
        _failedSync ?? (Failure is { } thrown ? $"an operation on its files failed with {thrown}" : null);

    public ReadLatency Latency { get; } = new();

    public CheckpointPace Pace { get; } = new();

    /// <summary>Takes pages only while <see cref="FillsCache"/> is set.</summary>
    public PageCache Cache { get; init; } = new(capacity: 1);

    public bool FillsCache { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>True while the current thread makes a copy, which SQLite opens as a database of this layer.</summary>
    [field: ThreadStatic]
    public static bool IsThreadCopying { get; set; }

    /// <summary>Gets the pages that the current thread reads, with their numbers; 0 for those of the log.</summary>
    [field: ThreadStatic]
    public static Action<uint, ReadOnlySpan<byte>>? ObserverOfThread { get; set; }

    /// <summary>The size of the log that is in use, in bytes.</summary>
    public long LogBytes => Volatile.Read(ref _logEnd);

    /// <summary>The duration of the last sync of a commit.</summary>
    public TimeSpan LastSync => new(Volatile.Read(ref _lastSync));

    /// <summary>The time since the last commit became durable.</summary>
    public TimeSpan SinceLastSync => Stopwatch.GetElapsedTime(Volatile.Read(ref _syncedAt));

    /// <summary>
    /// The number of started syncs of commits, including failed ones. A commit can be durable only if this number has
    /// risen since the commit began.
    /// </summary>
    public long CommitSyncs { get; private set; }

    /// <summary>Returns true if a page of the database was written at this offset, and has not changed since.</summary>
    public static bool HasChecksum(ReadOnlySpan<byte> page, long offset) =>
        BinaryPrimitives.ReadUInt64LittleEndian(page[^ReservedBytes..]) == ChecksumOf(page, offset);

    /// <summary>Begins or ends to note the pages that SQLite writes to the database.</summary>
    public void WatchPages(bool watches) => _written = watches ? new() : null;

    /// <summary>Returns the numbers of these pages since the last call.</summary>
    public HashSet<uint> TakeWrittenPages()
    {
        var numbers = new HashSet<uint>();
        while (_written?.TryDequeue(out var number) == true)
        {
            numbers.Add(number);
        }

        return numbers;
    }

    /// <summary>Gives a page its checksum, and writes it to the database, where others may be reading it.</summary>
    /// <returns>SQLite's result code.</returns>
    public int Overwrite(FileBelow file, Span<byte> page, long offset)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(page[^ReservedBytes..], ChecksumOf(page, offset));
        lock (_overwriting)
        {
            _hasOverwritten = true;
            return WriteThrough(file, page, offset);
        }
    }

    /// <summary>Syncs what the background checkpoint has written. A failure ends the use of the store.</summary>
    /// <returns>SQLite's result code.</returns>
    public int SyncPaced(FileBelow file) => Pace.HasUnsynced ? Sync(file, FullSync) : Ok;

    /// <inheritdoc/>
    protected override int Read(FileBelow file, Span<byte> buffer, long offset)
    {
        var (isPage, isMain) = (buffer.Length == LogFormat.PageBytes, IsOwnDatabase(file));
        var code = isPage && isMain && FillsCache
            ? ReadCached(file, buffer, offset)
            : ReadChecked(file, buffer, offset);
        if (code == Ok && isPage)
        {
            ObserverOfThread?.Invoke(isMain ? (uint)(offset / LogFormat.PageBytes) + 1 : 0, buffer);
        }

        return code;
    }

    /// <inheritdoc/>
    protected override int Write(FileBelow file, Span<byte> bytes, long offset)
    {
        if (file.Kind == FileKind.Main && bytes.Length == LogFormat.PageBytes)
        {
            // SQLite declares the buffer as constant. But the last bytes are reserved for this layer, and SQLite never
            // reads them.
            BinaryPrimitives.WriteUInt64LittleEndian(bytes[^ReservedBytes..], ChecksumOf(bytes, offset));
            _written?.Enqueue((uint)(offset / LogFormat.PageBytes) + 1);
        }

        var code = file.Kind == FileKind.Log ? _frames.Write(file, bytes, offset) : WriteThrough(file, bytes, offset);
        if (file.Kind == FileKind.Log && code == Ok)
        {
            _writer = file.Id;
            Logged(bytes, offset);
        }

        return code == Ok && file.Id == Pace.File && Pace.Add() ? SyncPaced(file) : code;
    }

    /// <inheritdoc/>
    protected override int Truncate(FileBelow file, long size)
    {
        if (file.Kind == FileKind.Log)
        {
            try
            {
                note.ClearNote();
            }
            catch (IOException)
            {
                return IoError;
            }

            Volatile.Write(ref _logEnd, 0);
        }

        var code = file.Truncate(size);
        if (IsOwnDatabase(file))
        {
            Cache.RemoveFrom(size);
        }

        return code;
    }

    /// <inheritdoc/>
    protected override int Sync(FileBelow file, int flags)
    {
        // A checkpoint syncs the log too, perhaps while the writer has written only a part of a frame.
        var isCommit = file.Kind == FileKind.Log && _hasNews && file.Id == _writer;
        if (isCommit)
        {
            CommitSyncs++;
        }

        var began = Stopwatch.GetTimestamp();
        var code = isCommit && _frames.Flush(file) is not Ok and var failure ? failure : file.Sync(flags);
        var took = Stopwatch.GetElapsedTime(began);
        if (code != Ok)
        {
            _failedSync ??= $"a sync of its {(file.Kind == FileKind.Log ? "log" : "file")} to the disk failed";
            return code;
        }

        if (isCommit)
        {
            _hasNews = false;
            Volatile.Write(ref _lastSync, took.Ticks);
            Volatile.Write(ref _syncedAt, Stopwatch.GetTimestamp());
            StoreTelemetry.Synced(took);
            return Note();
        }

        if (file.Id == Pace.File)
        {
            Pace.Synced(took);
        }

        return Ok;
    }

    private static bool IsOwnDatabase(FileBelow file) => file.Kind == FileKind.Main && !IsThreadCopying;

    private static bool IsIntact(ReadOnlySpan<byte> page, long offset) =>
        HasChecksum(page, offset)
        || !page.ContainsAnyExcept((byte)0); // The page was never written. If SQLite needs it, it reports damage.

    /// <summary>Includes the offset, so that a page in the wrong place fails the check.</summary>
    private static ulong ChecksumOf(ReadOnlySpan<byte> page, long offset) =>
        XxHash3.HashToUInt64(page[..^ReservedBytes], offset);

    private int ReadCached(FileBelow file, Span<byte> page, long offset)
    {
        if (Cache.TryRead(offset, page, out var ticket))
        {
            return Ok;
        }

        var code = ReadChecked(file, page, offset);
        if (code == Ok)
        {
            Cache.Add(offset, page, ticket);
        }

        return code;
    }

    private int WriteThrough(FileBelow file, Span<byte> bytes, long offset)
    {
        var code = file.Write(bytes, offset);
        if (IsOwnDatabase(file) && code == Ok && bytes.Length == LogFormat.PageBytes)
        {
            Cache.Replace(offset, bytes);
        }
        else if (IsOwnDatabase(file))
        {
            Cache.RemoveFrom(0);
        }

        return code;
    }

    private int ReadChecked(FileBelow file, Span<byte> buffer, long offset)
    {
        var began = Stopwatch.GetTimestamp();
        var code = file.Read(buffer, offset);
        if (file.Kind == FileKind.Main)
        {
            Latency.Add(offset, Stopwatch.GetElapsedTime(began));
        }

        // If the file ends within a page, SQLite fills the rest with zeros and goes on. So this page is checked too.
        var isCut = code == ShortRead && file.Kind == FileKind.Main;
        if ((code != Ok && !isCut) || buffer.Length < SmallestPage)
        {
            return code; // A part of the file's header. SQLite also reads the whole first page, which is then checked.
        }

        var intact = file.Kind switch
        {
            FileKind.Main => buffer.Length == LogFormat.PageBytes
                && (IsIntact(buffer, offset) || (_hasOverwritten && IsIntactAgain(file, buffer, offset))),
            FileKind.Log => buffer.Length != LogFormat.PageBytes || IsAsLogged(buffer, offset),
            _ => true,
        };
        if (intact)
        {
            return code;
        }

        _damage ??= $"the {buffer.Length} bytes at {offset} of its {(file.Kind == FileKind.Log ? "log" : "file")} " +
            "fail their checksum";
        return DamagedPage;
    }

    /// <summary>
    /// Notes how far the log is durable, before the commit is answered. The next opening then detects if a part of the
    /// log is lost.
    /// </summary>
    private int Note()
    {
        try
        {
            note.WriteNote(new LogPosition(_salts, LogBytes));
            return Ok;
        }
        catch (IOException)
        {
            return IoError;
        }
    }

    /// <summary>A read during an <see cref="Overwrite"/> may get a part of each version.</summary>
    private bool IsIntactAgain(FileBelow file, Span<byte> page, long offset)
    {
        lock (_overwriting)
        {
            return file.Read(page, offset) == Ok && IsIntact(page, offset);
        }
    }

    private bool IsAsLogged(ReadOnlySpan<byte> page, long offset)
    {
        var known = Volatile.Read(ref _logged);
        return LogFormat.FrameWithPageAt(offset) is not { } frame || frame >= known.Length || known[frame] == 0
            || known[frame] == XxHash3.HashToUInt64(page);
    }

    private void Logged(ReadOnlySpan<byte> bytes, long offset)
    {
        if (offset == 0)
        {
            _salts = BinaryPrimitives.ReadUInt64BigEndian(bytes[16..]);
            _hasNews = false; // A new log begins. Frames of the old one no longer need a sync.
            Volatile.Write(ref _logEnd, LogFormat.HeadBytes);
        }
        else if (bytes.Length == LogFormat.FrameHeadBytes)
        {
            _hasNews = true;
            Volatile.Write(ref _logEnd, offset + LogFormat.FrameBytes);
        }
        else if (LogFormat.FrameWithPageAt(offset) is { } frame)
        {
            if (frame >= _logged.Length)
            {
                var more = new ulong[Math.Max(1024, frame * 2)];
                _logged.CopyTo(more, 0);
                Volatile.Write(ref _logged, more); // Other threads may read the array at the same time.
            }

            _logged[frame] = bytes.Length == LogFormat.PageBytes ? XxHash3.HashToUInt64(bytes) : 0;
        }
    }
}
