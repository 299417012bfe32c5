using CasPaxos.Acceptors;
using CasPaxos.Copies;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Journal;
using CasPaxos.Sqlite.Purging;
using CasPaxos.Sqlite.Reading;
using CasPaxos.Sqlite.Snapshots;
using SQLitePCL;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// The opened file of one acceptor. It stays locked while it is open, so only one process can use it. It is recovered
/// and checked before its first use (rules 3, 5 and 21).
/// </summary>
internal sealed class Store : IDisposable
{
    private const long ReaderCacheBytes = 2 * 1024 * 1024;
    private const long PrefetchCacheBytes = 64 * 1024;
    private const int ReadersMax = 2;

    private readonly StoreLock _lock;
    private readonly CheckedFiles _files;
    private readonly StoreLog _log;
    private readonly StoreWriter _writer;
    private readonly RegisterTable _written;
    private readonly StoreReaders _readers;
    private readonly StoreReaders _scanners;

    /// <exception cref="StoreException">The store cannot be used.</exception>
    private Store(string path, SqliteAcceptorOptions options, StoreLock held)
    {
        Path = path;
        _lock = held;
        var head = StoreFiles.Check(path, held);
        _files = new CheckedFiles(held, options.Files) { Cache = CacheSwitch.NewShared(options.CacheBytes) };
        Health = new StoreHealth(path, _files);
        Prefetcher = new Prefetcher(
            () => new(Connection.Open(path, _files, PrefetchCacheBytes)),
            () => options.IsCold ?? (_files.Latency.IsCold || Spooler is { IsInUse: true }), // Its reads are cached.
            patience: options.AnswerTimeout / 2);
        _log = new StoreLog(path, _files, held, options, OpenSession, Prefetcher);
        Connection? connection = null;
        try
        {
            connection = Connection.Open(path, _files, options.CacheBytes);
            (var identity, PutBack) = new AcceptorTables(connection).ReadIdentity();
            if (identity.Unreadable is { } reason)
            {
                throw new StoreException(reason) { MayPass = false }; // Another format may have other tables.
            }

            StoreFiles.CheckPair(head, identity);
            StorePlace.Sync(System.IO.Path.GetDirectoryName(path)!); // For a new log. SQLite ignores a failure of this.
            _log.Recover(connection);
            StoreFormat.Migrate(connection);
            var transaction = new StoreTransaction(new StoreSession(connection), identity, options);
            (Recent, Journal, Installs) = (transaction.Recent, transaction.Journal, transaction.Installs);
            (_written, Committed) = (transaction.Registers, transaction.Committed);
            _readers = new StoreReaders(OpenSession, ReadersMax, options.WaitingMax);
            _scanners = new StoreReaders(OpenSession, most: 1, options.WaitingMax);
            var jobs = new JobQueue(options.WaitingMax, options.Memory);
            _writer = new StoreWriter(transaction, _files, _log, jobs, Health, Prefetcher, options.CacheBytes);
            Heard = new HeardMarks(_writer);
        }
        catch (StoreException failure)
        {
            _readers?.Dispose();
            _scanners?.Dispose();
            connection?.Dispose();
            _log.Dispose();
            Prefetcher.Dispose();
            var refusal = Health.Refusal; // If the file is damaged, this gives more details.
            _files.Dispose();
            throw refusal is null
                ? StoreFiles.Explain(failure)
                : new StoreException(refusal, failure) { Code = _files.Damage is null ? 0 : raw.SQLITE_CORRUPT };
        }

        Snapshots = new SnapshotSet(
            epoch => Detached.Start(
                () => Task.Run<IStoreSnapshot>(() => new FileSnapshot(this, epoch, options))),
            static reason => new StoreException(reason),
            TimeProvider.System);
        Scanner = new StoreScanner(this, options.AnswerTimeout / 2);
        Spooler = new Spooler(this, options.Memory.Spool);
        Shrinker = new StoreShrinker(this, _log);
        Purger = new StorePurger(this, _files, _log, marginBytes: options.LogBytesMax);
        if (options.ShrinksByItself)
        {
            Shrinker.Start();
        }
    }

    /// <summary>The path of the file.</summary>
    public string Path { get; }

    /// <summary>The random id of this opening. If a copy of the file serves, its openings have other ids.</summary>
    public Guid Opening { get; } = Guid.NewGuid();

    /// <summary>The identity that is stored in the file, with the configuration that the store has adopted.</summary>
    public StoredIdentity Identity => Recent.Identity;

    /// <summary>
    /// Why the store never serves again: other slots know later changes than it contains. Null if there is no reason.
    /// </summary>
    public string? PutBack { get; set; }

    /// <summary>True after the other slots have confirmed that the file is not an old copy.</summary>
    public bool Serves { get; set; }

    /// <summary>The number of the mark at the latest test of the disk; 0 before the first.</summary>
    public long TestedMark { get; set; }

    /// <summary>The rows that are not in the table of the registers yet.</summary>
    public RecentRows Recent { get; }

    /// <summary>Names the keys that have changed.</summary>
    public StoreJournal Journal { get; }

    /// <summary>Gives out the tickets for installs.</summary>
    public Installs Installs { get; }

    /// <summary>The snapshots for backups. They end with this opening.</summary>
    public SnapshotSet Snapshots { get; }

    /// <summary>Writes the marks of other slots.</summary>
    public HeardMarks Heard { get; }

    public CommittedRows Committed { get; }

    public Prefetcher Prefetcher { get; }

    public StoreScanner Scanner { get; }

    public Spooler Spooler { get; }

    /// <summary>Gives unused room back to the disk.</summary>
    public StoreShrinker Shrinker { get; }

    /// <summary>Overwrites what is left of deleted rows.</summary>
    public StorePurger Purger { get; }

    /// <summary>Whether this process may use the store.</summary>
    public StoreHealth Health { get; }

    /// <summary>The size of the log that is in use, in bytes.</summary>
    public long LogBytes => _files.LogBytes;

    /// <summary>The duration of the last sync of a commit.</summary>
    public TimeSpan LastSync => _files.LastSync;

    /// <summary>The time since the last commit became durable.</summary>
    public TimeSpan SinceLastSync => _files.SinceLastSync;

    /// <summary>Free space on the disk, in bytes; 0 if unknown.</summary>
    public long FreeBytes => StorePlace.FreeBytes(System.IO.Path.GetDirectoryName(Path)!);

    /// <summary>Opens an existing store.</summary>
    /// <exception cref="StoreException">The store cannot be used. The message says why, and what to do.</exception>
    public static Store Open(SqliteAcceptorOptions options)
    {
        var path = System.IO.Path.GetFullPath(options.Path);
        CheckPlace(path, options);
        if (!StoreFiles.Exist(path))
        {
            throw new StoreException($"there is no store: it was wiped, or never initialised. {StoredIdentity.Remedy}");
        }

        StoreHealth.Check(path);
        var held = StoreLock.Take(path);
        try
        {
            SavedRows.DeleteAll(path);
            return new Store(path, options, held);
        }
        catch
        {
            held.Dispose();
            throw;
        }
    }

    /// <summary>Makes a store with an identity that is not complete yet.</summary>
    /// <remarks>
    /// The file gets its name only when it is complete. So a crash at any time leaves a complete file, or none.
    /// </remarks>
    /// <exception cref="StoreException">The store exists already, or cannot be made.</exception>
    public static void Create(SqliteAcceptorOptions options, StoredIdentity identity)
    {
        var path = System.IO.Path.GetFullPath(options.Path);
        var folder = System.IO.Path.GetDirectoryName(path)!;
        DiskSync.CreateFolder(folder);
        CheckPlace(path, options);
        if (!options.AllowAnyFileSystem && PodFolder.FindProblem(folder) is { } problem)
        {
            // A store that is there already must still open: its node could not hand its data on otherwise.
            throw new StoreException(problem) { MayPass = false };
        }

        using var held = StoreLock.Take(path);
        var log = new FileInfo($"{path}-wal");
        if (File.Exists(path) || log is { Exists: true, Length: > 0 })
        {
            throw new StoreException(
                $"a store exists already, or a part of one ({log.Name}). Only new, empty replicas can be initialised.");
        }

        var made = $"{path}.new";
        foreach (var left in (string[])[made, $"{made}-wal", $"{made}-shm", log.FullName])
        {
            File.Delete(left);
        }

        PrivateFile.Create(made);
        using (var files = new CheckedFiles(held, options.Files))
        using (var session = Create(made, files, options, identity))
        {
            session.Connection.Checkpoint(Checkpoint.Truncate);
        }

        BusyFiles.Delete($"{made}-wal");
        BusyFiles.Delete($"{made}-shm");
        DiskSync.Publish(new FileStream(made, FileMode.Open, FileAccess.Write, FileShare.ReadWrite), path);
    }

    /// <summary>Opens a further connection, which must be closed before the store.</summary>
    public StoreSession OpenSession() => new(Connection.Open(Path, _files, ReaderCacheBytes));

    /// <summary>Runs an action in the next transaction; see <see cref="StoreWriter.WriteAsync"/>.</summary>
    public Task<T> WriteAsync<T>(Func<StoreTransaction, T> work) => _writer.WriteAsync(work);

    /// <summary>Decides a batch; see <see cref="StoreWriter.RunAsync"/>.</summary>
    public Task<AcceptorReply[]> DecideAsync(BatchJob batch) => _writer.RunAsync(batch);

    /// <summary>Gives the writer a job that reports its own result.</summary>
    public void Add(StoreJob job) => _writer.Add(job);

    /// <summary>Reads from a snapshot that contains all earlier commits.</summary>
    /// <exception cref="StoreException">The store cannot be read.</exception>
    public Task<T> ReadAsync<T>(Func<StoreSession, T> read) => ReadAsync(_readers, read);

    /// <summary>Does the same on the connection for scans, for a read that may take long.</summary>
    public Task<T> ScanAsync<T>(Func<StoreSession, T> read) => ReadAsync(_scanners, session =>
    {
        var waited = ReadLatency.WaitOfThread;
        var result = read(session);
        Prefetcher.Debt.Add(ReadLatency.WaitOfThread - waited);
        return result;
    });

    /// <summary>Reads a page of rows. Only one scan runs at a time, so scans never delay other reads.</summary>
    /// <exception cref="StoreException">The store cannot be read, or has another configuration epoch.</exception>
    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken stop = default) =>
        Scanner.ScanAsync(request, time: null, stop);

    /// <summary>Clears the writer's <see cref="RegisterTable.Writing"/>, also if it takes no jobs.</summary>
    public void StopReportingWrites() => _written.Writing = null;

    /// <summary>
    /// Copies the registers into one table of a new file, without the identity. So the copy can never serve. It would
    /// break the promises of this store.
    /// </summary>
    /// <exception cref="StoreException">The copy could not be made.</exception>
    public void Copy(string path)
    {
        try
        {
            PrivateFile.Create(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new StoreException($"its copy cannot be made: {failure.Message}", failure);
        }

        using (var connection = Connection.Open(Path, _files, ReaderCacheBytes))
        {
            connection.Copy(path);
        }

        using var copy = new StoreSession(Connection.OpenCopy(path));
        new StoreTransaction(copy, Identity, new() { Path = path, Memory = default }).MoveAll();
        copy.Connection.Execute(
            $"{LargeTable.Dissolution} {JournalTable.Removal} DROP TABLE recent; DROP TABLE identity");
    }

    /// <summary>Finishes all waiting jobs, moves the log into the database, and releases the file.</summary>
    public void Dispose()
    {
        Snapshots.Dispose();
        Shrinker.Dispose();
        Spooler.Dispose();
        _readers.Dispose();
        _scanners.Dispose();
        _writer.Dispose();
        Prefetcher.Dispose();
        _log.Dispose();
        _files.Dispose();
        _lock.Dispose();
    }

    private static void CheckPlace(string path, SqliteAcceptorOptions options)
    {
        var folder = System.IO.Path.GetDirectoryName(path)!;
        if (!options.AllowAnyFileSystem && Directory.Exists(folder) && StorePlace.FindProblem(folder) is { } problem)
        {
            throw new StoreException(problem) { MayPass = false };
        }
    }

    private static StoreSession Create(
        string path, CheckedFiles files, SqliteAcceptorOptions options, StoredIdentity identity)
    {
        var connection = Connection.Create(path, files, options.CacheBytes);
        try
        {
            StoreFormat.Create(connection);
            var session = new StoreSession(connection);
            session.Begin();
            session.Acceptor.WriteIdentity(identity, putBack: null);
            new FloorsTable(connection).Write(default, ceiling: 0);
            session.Commit();
            return session;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    private async Task<T> ReadAsync<T>(StoreReaders readers, Func<StoreSession, T> read)
    {
        Health.Check();
        try
        {
            var result = await readers.ReadAsync(read);
            Health.Check(); // If damage was found in the meantime, the result may contain it.
            return result;
        }
        catch (StoreException failure)
        {
            Health.Observe(failure);
            throw;
        }
    }
}
