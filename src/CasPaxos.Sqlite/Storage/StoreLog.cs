using System.Diagnostics;
using System.Globalization;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Reading;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// Keeps the write-ahead log short. A background task moves most of it into the database while the writer continues.
/// The writer waits only when the log has reached its maximum size.
/// </summary>
/// <remarks>
/// The last commit before a log ends raises the stamp, a number in the database. When the database has all of the log,
/// the lock file notes the stamp. So an older copy of the database is recognised under a later log (rule 5).
/// </remarks>
/// <param name="path">The store's file.</param>
/// <param name="files">Shows the size of the log.</param>
/// <param name="held">Notes the stamp.</param>
/// <param name="options">The maximum size of the log, and the size of the reserve.</param>
/// <param name="open">Opens a connection for the background task.</param>
/// <param name="prefetcher">Pauses while the writer ends the log.</param>
internal sealed class StoreLog(
    string path,
    CheckedFiles files,
    StoreLock held,
    SqliteAcceptorOptions options,
    Func<StoreSession> open,
    Prefetcher prefetcher)
    : IDisposable
{
    private const int RoundsMax = 16;
    private const int FewFrames = 2 * CheckpointPace.PagesMin;

    /// <summary>After a background round this short, little is left for the writer.</summary>
    private static readonly TimeSpan ShortRound = TimeSpan.FromMilliseconds(25);

    private static readonly TimeSpan ThrottleMax = TimeSpan.FromMilliseconds(200);

    private readonly Lock _moving = new();
    private StoreSession? _session;
    private int _underWay;
    private volatile bool _isBehindByLittle;
    private long _bytesBefore; // The size of the log before the latest commit.
    private int _stamp;
    private bool _isStampNoted;
    private bool _disposed;

    public DiskReserve Reserve { get; } = new($"{path}.reserve", options.ReserveBytes);

    /// <summary>True while the background task runs.</summary>
    public bool IsShortening => Volatile.Read(ref _underWay) != 0;

    /// <summary>
    /// Empties the log of an earlier process. It may have data that was written but not synced, which this writes and
    /// syncs again.
    /// </summary>
    /// <exception cref="StoreException">The log cannot be emptied now.</exception>
    public void Recover(Connection writer)
    {
        _stamp = int.Parse(writer.Ask("PRAGMA user_version")!, CultureInfo.InvariantCulture);
        Empty(writer);
        Empty(writer); // With a new stamp, which a copy from before the recovery lacks.
    }

    /// <summary>Makes space in the log. The writer calls it before each transaction.</summary>
    /// <param name="writer">The connection of the writer.</param>
    /// <exception cref="StoreException">The log is at its maximum size and cannot be emptied.</exception>
    public void MakeRoom(Connection writer)
    {
        if (files.LogBytes >= options.LogBytesMax)
        {
            Empty(writer, Checkpoint.Restart);
        }
        else if (_isBehindByLittle)
        {
            // The background task has just moved all but the latest commits. Move these too. The next commit can then
            // start again at the beginning of the log, unless a reader still uses the log.
            _isBehindByLittle = false;
            RaiseStamp(writer);
            lock (_moving)
            {
                RequireSynced();
                if (prefetcher.WhilePaused(() => Move(writer)))
                {
                    NoteStamp();
                }
            }
        }

        _bytesBefore = files.LogBytes;
    }

    /// <summary>
    /// Starts the background task if the log has reached a quarter of its maximum size. The writer calls it after each
    /// commit.
    /// </summary>
    public void Shorten()
    {
        if (files.LogBytes >= options.LogBytesMax / 4 && !_isBehindByLittle)
        {
            ShortenNow();
            Throttle();
        }
    }

    /// <summary>Starts the background task, unless it runs. Any thread may call it.</summary>
    public void ShortenNow()
    {
        try
        {
            if (Interlocked.Exchange(ref _underWay, 1) == 0)
            {
                StoreThread.Start("CasPaxos store log", MoveBeside);
            }
        }
        catch (StoreException)
        {
            // The next commit tries again. If the log reaches its maximum size, the writer empties it.
            Volatile.Write(ref _underWay, 0);
        }
    }

    /// <summary>
    /// Moves the whole log into the database. If the disk is full, deletes the reserve file and tries again.
    /// </summary>
    /// <exception cref="StoreException">The log cannot be emptied now.</exception>
    public void Empty(Connection connection, Checkpoint kind = Checkpoint.Truncate)
    {
        RaiseStamp(connection);
        lock (_moving)
        {
            RequireSynced();
            try
            {
                prefetcher.WhilePaused(() => connection.Checkpoint(kind));
            }
            catch (StoreException failure) when (failure.IsFull && Reserve.CanRelease)
            {
                Reserve.Release(failure);
                prefetcher.WhilePaused(() => connection.Checkpoint(Checkpoint.Truncate));
            }
            catch (StoreException failure) when (failure.IsBusy)
            {
                throw new StoreException(
                    $"its log has {files.LogBytes} bytes, and a reader keeps it from being emptied. The maximum is " +
                    $"{options.LogBytesMax} bytes. End the program that reads the file. Tools must read a copy of it.",
                    failure);
            }
        }

        NoteStamp();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_moving)
        {
            _disposed = true;
            _session?.Dispose();
        }
    }

    /// <summary>
    /// SQLite counts the pages of a background round as moved even if their sync fails. The log has their only copy
    /// then, and must not end.
    /// </summary>
    private void RequireSynced()
    {
        if (files.FailedSync is { } failure)
        {
            throw new StoreException($"{failure}.");
        }
    }

    /// <summary>Does nothing until the last stamp is noted, because a log that cannot end must not grow.</summary>
    private void RaiseStamp(Connection writer)
    {
        try
        {
            if (_isStampNoted)
            {
                writer.Execute(FormattableString.Invariant($"PRAGMA user_version={unchecked(_stamp + 1)}"));
                (_stamp, _isStampNoted) = (unchecked(_stamp + 1), false);
            }
        }
        catch (StoreException failure) when (failure.IsFull)
        {
            // To empty the log is the way to get space.
        }
    }

    private void NoteStamp()
    {
        try
        {
            held.WriteStamp(_stamp);
            _isStampNoted = true;
        }
        catch (IOException)
        {
            // The next commit cannot write its note either, and reports it.
        }
    }

    /// <summary>
    /// Lets a slow disk catch up when the log is half full. Otherwise all writes would soon stand still for seconds.
    /// </summary>
    private void Throttle()
    {
        var frames = (files.LogBytes - _bytesBefore) / LogFormat.FrameBytes;
        var (began, enough) = (Stopwatch.GetTimestamp(), files.Pace.Written + frames);
        while (files.LogBytes >= options.LogBytesMax / 2 && files.Pace.IsSlow && files.Pace.Written < enough
            && IsShortening && Stopwatch.GetElapsedTime(began) < ThrottleMax)
        {
            Thread.Sleep(1);
        }
    }

    /// <summary>Each round moves what was committed during the one before (rule D2).</summary>
    private void MoveBeside()
    {
        try
        {
            for (var round = 0; round < RoundsMax && MoveRound(); round++)
            {
                // The lock is free between two rounds, because the writer may have to empty the log.
            }

            // If a reader has held much back, the next commit begins further rounds.
            _isBehindByLittle = !(files.Pace.IsSlow && _session?.Connection.UnmovedFrames > FewFrames);
        }
        catch (Exception)
        {
            // No connection could be opened. The writer empties the log, and reports its own problems.
        }

        Volatile.Write(ref _underWay, 0);
    }

    /// <returns>True if a further round would spare the writer a long wait.</returns>
    private bool MoveRound()
    {
        lock (_moving)
        {
            if (_disposed || files.FailedSync is not null)
            {
                return false;
            }

            var (began, written, bytes) = (Stopwatch.GetTimestamp(), files.Pace.Written, files.LogBytes);
            var connection = (_session ??= open()).Connection;
            var main = connection.FileOf(FileKind.Main);
            files.Pace.File = main.Id;
            Move(connection);

            // SQLite leaves its sync out if a commit has come in between, and the writer's next one would include it.
            return files.SyncPaced(main) == FileLayer.Ok && files.Pace.Written > written
                && files.LogBytes - bytes > FewFrames * LogFormat.FrameBytes
                && Stopwatch.GetElapsedTime(began) > ShortRound;
        }
    }

    /// <returns>True if the database has all of the log.</returns>
    private bool Move(Connection connection)
    {
        lock (_moving)
        {
            try
            {
                return connection.Checkpoint(Checkpoint.Beside);
            }
            catch (StoreException)
            {
                // When the log reaches its maximum size, the writer meets the same problem, and reports it.
                return false;
            }
        }
    }
}
