using System.Globalization;
using CasPaxos.Sqlite.Files;
using SQLitePCL;

namespace CasPaxos.Sqlite.Storage;

/// <summary>How a checkpoint moves the log into the database. The values are those of SQLite.</summary>
internal enum Checkpoint
{
    /// <summary>Moves as much as possible without waiting for readers or the writer.</summary>
    Beside = raw.SQLITE_CHECKPOINT_PASSIVE,

    /// <summary>
    /// Moves the whole log. The next commit overwrites the old log, which is cheaper than to allocate new disk space.
    /// </summary>
    Restart = raw.SQLITE_CHECKPOINT_RESTART,

    /// <summary>Moves the whole log, and frees its disk space.</summary>
    Truncate = raw.SQLITE_CHECKPOINT_TRUNCATE,
}

/// <summary>
/// A connection to the store's file, with the settings on which the store relies. Not safe for concurrent use.
/// </summary>
internal sealed class Connection : IDisposable
{
    /// <summary>
    /// Older versions of SQLite can damage the log if a checkpoint and a writer run at the same time.
    /// </summary>
    private static readonly Version Oldest = new(3, 51, 3);

    private const int ReserveBytes = 38; // SQLITE_FCNTL_RESERVE_BYTES
    private const int HasMoved = 20; // SQLITE_FCNTL_HAS_MOVED
    private const int MainFile = 7; // SQLITE_FCNTL_FILE_POINTER
    private const int LogFile = 28; // SQLITE_FCNTL_JOURNAL_POINTER
    private const int NoCheckpointOnClose = 1006; // SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE
    private const int BusyMilliseconds = 250;

    private readonly sqlite3 _handle;
    private readonly List<Statement> _statements = [];

    private Connection(sqlite3 handle) => _handle = handle;

    /// <summary>For the calls that only a user's own query needs.</summary>
    public sqlite3 Handle => _handle;

    /// <summary>True if no transaction is open.</summary>
    public bool IsIdle => raw.sqlite3_get_autocommit(_handle) != 0;

    /// <summary>The id of the row that was inserted last.</summary>
    public long LastRowId => raw.sqlite3_last_insert_rowid(_handle);

    /// <summary>How many rows the last statement has changed.</summary>
    public int Changes => raw.sqlite3_changes(_handle);

    /// <summary>How many frames the log had at the last <see cref="Checkpoint"/>.</summary>
    public int LogFrames { get; private set; }

    /// <summary>How many of them it could not move, because a reader needed the database without them.</summary>
    public int UnmovedFrames { get; private set; }

    /// <summary>Opens an existing file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="files">The layer that checks the pages that SQLite reads.</param>
    /// <param name="cacheBytes">The maximum size of the page cache, in bytes.</param>
    /// <exception cref="StoreException">The file cannot be opened, or SQLite did not apply a setting.</exception>
    public static Connection Open(string path, CheckedFiles files, long cacheBytes)
    {
        RefuseOldLibrary(new Version(raw.sqlite3_libversion().utf8_to_string()));
        return Open(path, files, cacheBytes, create: false);
    }

    /// <summary>Makes a new, empty file.</summary>
    /// <exception cref="StoreException">The file cannot be made.</exception>
    public static Connection Create(string path, CheckedFiles files, long cacheBytes)
    {
        RefuseOldLibrary(new Version(raw.sqlite3_libversion().utf8_to_string()));
        return Open(path, files, cacheBytes, create: true);
    }

    /// <summary>Refuses versions of SQLite that can damage the log.</summary>
    /// <exception cref="StoreException">The version is too old.</exception>
    public static void RefuseOldLibrary(Version found)
    {
        if (found < Oldest)
        {
            throw new StoreException(
                $"SQLite {found} can damage its log; {Oldest} or later is needed. Use the package " +
                "SQLitePCLRaw.bundle_e_sqlite3 with the library that it brings.") { MayPass = false };
        }
    }

    /// <summary>Prepares a statement for repeated use. The connection disposes it.</summary>
    public Statement Prepare(string sql)
    {
        Check(raw.sqlite3_prepare_v3(_handle, sql, raw.SQLITE_PREPARE_PERSISTENT, out var statement));
        var prepared = new Statement(this, statement);
        _statements.Add(prepared);
        return prepared;
    }

    /// <summary>Runs SQL statements that return no rows.</summary>
    public void Execute(string sql) => Check(raw.sqlite3_exec(_handle, sql));

    public void LimitCache(long bytes) => Execute($"PRAGMA cache_size=-{bytes / 1024}");

    /// <summary>Moves the log into the database.</summary>
    /// <returns>True if the database now has all commits.</returns>
    /// <exception cref="StoreException">It failed, or a reader blocks it.</exception>
    public bool Checkpoint(Checkpoint kind)
    {
        Check(raw.sqlite3_wal_checkpoint_v2(_handle, "main", (int)kind, out var frames, out var moved));
        (LogFrames, UnmovedFrames) = (frames, frames - moved);
        return moved == frames;
    }

    /// <summary>
    /// Returns the database or the log, below the checks. To open and close the database a second time would release
    /// SQLite's locks on it.
    /// </summary>
    public unsafe FileLayer.FileBelow FileOf(FileKind kind)
    {
        void* file = null;
        var operation = kind == FileKind.Main ? MainFile : LogFile;
        Check(NativeSqlite.FileControl(_handle.DangerousGetHandle(), "main", operation, (int*)&file));
        return FileLayer.FileOf(file);
    }

    /// <summary>Returns the first value of a query as text; null if there is none.</summary>
    public string? Ask(string sql)
    {
        using var statement = new Statement(this, PrepareOnce(sql));
        return statement.Step() ? statement.Text(0) : null;
    }

    /// <summary>Returns the size of the pages that a pragma counts, such as <c>page_count</c>.</summary>
    public long BytesOf(string pages) =>
        LogFormat.PageBytes * long.Parse(Ask($"PRAGMA {pages}")!, CultureInfo.InvariantCulture);

    /// <summary>Copies all tables into an empty file.</summary>
    public void Copy(string path)
    {
        CheckedFiles.IsThreadCopying = true;
        try
        {
            Prepare("VACUUM INTO ?1").Bind(1, path).Run();
        }
        finally
        {
            CheckedFiles.IsThreadCopying = false;
        }
    }

    /// <summary>Opens a copy of a store, which no other program uses.</summary>
    public static Connection OpenCopy(string path) => new(Open(path, raw.SQLITE_OPEN_READWRITE, layer: null));

    /// <summary>Makes a temporary database, which need not survive a crash.</summary>
    public static Connection CreateScratch(string path)
    {
        Batteries_V2.Init();
        var connection = new Connection(Open(path, raw.SQLITE_OPEN_READWRITE | raw.SQLITE_OPEN_CREATE, layer: null));
        connection.Execute("PRAGMA journal_mode=OFF; PRAGMA synchronous=OFF; PRAGMA cache_size=-65536");
        return connection;
    }

    /// <summary>Returns true if the path now names another file, or no file.</summary>
    /// <remarks>SQLite does not answer this on Windows, where an open file cannot be moved or deleted.</remarks>
    public unsafe bool IsMoved()
    {
        var moved = 0;
        var code = NativeSqlite.FileControl(_handle.DangerousGetHandle(), "main", HasMoved, &moved);
        Check(code == raw.SQLITE_NOTFOUND ? raw.SQLITE_OK : code);
        return moved != 0;
    }

    /// <summary>Throws if SQLite has returned an error.</summary>
    public void Check(int code)
    {
        if (code is not (raw.SQLITE_OK or raw.SQLITE_ROW or raw.SQLITE_DONE))
        {
            throw new StoreException(
                $"SQLite reports: {raw.sqlite3_errmsg(_handle).utf8_to_string()} (code {code}).") { Code = code };
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var statement in _statements)
        {
            statement.Dispose();
        }

        _handle.Dispose();
    }

    private static Connection Open(string path, CheckedFiles files, long cacheBytes, bool create)
    {
        var handle = Open(path, raw.SQLITE_OPEN_READWRITE | (create ? raw.SQLITE_OPEN_CREATE : 0), files.Name);
        var connection = new Connection(handle);
        try
        {
            _ = raw.sqlite3_extended_result_codes(handle, 1);
            _ = raw.sqlite3_busy_timeout(handle, BusyMilliseconds);
            connection.Check(raw.sqlite3_db_config(handle, NoCheckpointOnClose, 1, out _));
            if (create)
            {
                connection.Prepare();
            }

            connection.Set(cacheBytes);
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    private static sqlite3 Open(string path, int flags, string? layer)
    {
        var code = raw.sqlite3_open_v2(path, out var handle, flags | raw.SQLITE_OPEN_NOMUTEX, layer);
        if (code == raw.SQLITE_OK)
        {
            return handle;
        }

        var message = raw.sqlite3_errmsg(handle).utf8_to_string();
        handle.Dispose();
        throw new StoreException($"SQLite cannot open {path}: {message} (code {code}).") { Code = code };
    }

    /// <summary>Applies the settings that SQLite accepts only for an empty file.</summary>
    private unsafe void Prepare()
    {
        var reserved = CheckedFiles.ReservedBytes;
        Check(NativeSqlite.FileControl(_handle.DangerousGetHandle(), "main", ReserveBytes, &reserved));
        Execute($"PRAGMA page_size={LogFormat.PageBytes}; PRAGMA auto_vacuum=INCREMENTAL");
    }

    /// <summary>Applies the settings of a connection, and checks that SQLite uses them.</summary>
    private void Set(long cacheBytes)
    {
        LimitCache(cacheBytes);
        Execute("PRAGMA cache_spill=OFF; PRAGMA mmap_size=0");
        Set("journal_mode", "wal");
        Set("synchronous", "2"); // FULL: each commit is synced.
        Set("wal_autocheckpoint", "0");
        Set("fullfsync", "1"); // On macOS, a normal sync leaves data in the cache of the disk. Others ignore this.
        Set("checkpoint_fullfsync", "1");
        Expect("page_size", LogFormat.PageBytes.ToString(CultureInfo.InvariantCulture));
        Expect("auto_vacuum", "2"); // INCREMENTAL
    }

    private void Set(string name, string value)
    {
        Ask($"PRAGMA {name}={value}");
        Expect(name, value);
    }

    private void Expect(string name, string value)
    {
        if (Ask($"PRAGMA {name}") is var found && found != value)
        {
            throw new StoreException(
                $"the SQLite setting {name} is {found}, but must be {value}. Otherwise confirmed changes could be " +
                "lost. If another program has changed the file, replace the replica by a new member with " +
                "an empty store.");
        }
    }

    private sqlite3_stmt PrepareOnce(string sql)
    {
        Check(raw.sqlite3_prepare_v2(_handle, sql, out var statement));
        return statement;
    }
}
