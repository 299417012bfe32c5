using CasPaxos.Acceptors;
using CasPaxos.Cuts;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Snapshots;

/// <summary>
/// The rows that a store had at the moment of a snapshot, for the keys that have changed since (rule 33). They are in a
/// scratch file beside the store, which is never synced. Not safe for concurrent use.
/// </summary>
internal sealed class SavedRows : IDisposable
{
    private const string Ending = ".saved-";

    /// <summary>What a row needs besides its value and the two copies of its key.</summary>
    private const int RowBytes = 48;

    /// <summary>The free space is measured again after so many bytes.</summary>
    private const int MeasureBytes = 1024 * 1024;

    private const int ReadRowsMax = 100;
    private const int ReadBytesMax = 256 * 1024;

    private readonly string _path;
    private readonly long _bytesMax;
    private readonly Connection _connection;
    private readonly Statement _find;
    private readonly Statement _read;
    private readonly Statement _add;
    private readonly Statement _scan;
    private long _bytes;
    private long _measureAt;

    /// <param name="store">The path of the store.</param>
    /// <param name="bytesMax">A limit besides that by the free space.</param>
    /// <exception cref="StoreException">The file cannot be made.</exception>
    public SavedRows(string store, long bytesMax)
    {
        (_path, _bytesMax) = ($"{store}{Ending}{Guid.NewGuid():N}", bytesMax);
        try
        {
            PrivateFile.Create(_path);
            _connection = Connection.CreateScratch(_path);

            // The transaction never ends, so SQLite writes only the pages that leave its cache.
            _connection.Execute("""
                PRAGMA cache_size=-4096;
                BEGIN;
                CREATE TABLE saved (key BLOB PRIMARY KEY, counter INTEGER, proposer BLOB, value BLOB)
                """);
            _find = _connection.Prepare("SELECT 1 FROM saved WHERE key = ?1");
            _read = _connection.Prepare("SELECT key, counter, proposer, value FROM saved WHERE key = ?1");
            _add = _connection.Prepare("INSERT INTO saved VALUES (?1, ?2, ?3, ?4)");
            _scan = _connection.Prepare("SELECT key, counter, proposer, value FROM saved WHERE key > ?1 ORDER BY key");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or StoreException)
        {
            _connection?.Dispose();
            Delete(_path);
            throw new StoreException($"the file for a snapshot cannot be made: {failure.Message}", failure);
        }
    }

    /// <summary>Deletes the files that an earlier process has left. The caller has locked the store.</summary>
    public static void DeleteAll(string store) => ListFiles(store).ForEach(Delete);

    /// <summary>Returns the paths of a store's files of saved rows.</summary>
    public static List<string> ListFiles(string store) =>
    [
        .. from path in Directory.EnumerateFiles(Path.GetDirectoryName(store)!, "*", new EnumerationOptions())
           where path.StartsWith($"{store}{Ending}", StringComparison.Ordinal)
               && Guid.TryParseExact(path[(store.Length + Ending.Length)..], "N", out _)
           select path,
    ];

    public bool Contains(ReadOnlySpan<byte> key)
    {
        try
        {
            return _find.Bind(1, key).Step();
        }
        finally
        {
            _find.Reset();
        }
    }

    /// <summary>Returns the saved row of a key; null if the key has not changed.</summary>
    public CutRow? Find(RegisterKey key)
    {
        try
        {
            return _read.Bind(1, key.ToUtf8().AsSpan()).Step() ? RowOf(_read) : null;
        }
        finally
        {
            _read.Reset();
        }
    }

    /// <summary>Saves the row of a key that has none here; null for "no row".</summary>
    /// <exception cref="StoreException">The rows need too much space, or cannot be written.</exception>
    public void Add(ReadOnlySpan<byte> key, AcceptorRow? row)
    {
        var (accepted, value) = (row?.Accepted ?? Ballot.Zero, row?.Value ?? default);
        _bytes += RowBytes + (2 * key.Length) + value.Length;
        if (_bytes >= _measureAt)
        {
            // The rows take at most a quarter of the space, so that the store itself does not run out of it.
            var free = StorePlace.FreeBytes(Path.GetDirectoryName(_path)!);
            var most = free > 0 ? Math.Min(_bytesMax, free / 3) : _bytesMax;
            _measureAt = _bytes + Math.Min(MeasureBytes, most - _bytes);
            if (_bytes > most)
            {
                throw new StoreException(
                    $"the rows that changed during the backup need {_bytes} bytes, but its disk can spare only " +
                    $"{most}. Free some space, or make the backup at a higher rate.");
            }
        }

        _add.Bind(1, key).Bind(2, accepted.Counter).Bind(3, accepted.Proposer.Value).Bind(4, value.Span).Run();
    }

    /// <summary>Reads a few rows, because rows that are to be saved wait in memory meanwhile.</summary>
    /// <param name="after">Only keys above this one; null for all.</param>
    /// <param name="until">It ends with the first key from this one on, because each row may cost a disk read.</param>
    public CutPage Read(RegisterKey? after, RegisterKey? until)
    {
        var (rows, bytes) = (new List<CutRow>(), 0L);
        _scan.Bind(1, (after?.ToUtf8() ?? []).AsSpan());
        try
        {
            while (_scan.Step())
            {
                if (rows.Count == ReadRowsMax || bytes >= ReadBytesMax || (rows.Count > 0 && rows[^1].Key >= until))
                {
                    return new CutPage(rows, Complete: false);
                }

                rows.Add(RowOf(_scan));
                bytes += rows[^1].Value.Length;
            }

            return new CutPage(rows, Complete: true);
        }
        finally
        {
            _scan.Reset();
        }
    }

    public void Dispose()
    {
        _connection.Dispose();
        Delete(_path);
    }

    private static CutRow RowOf(Statement row) => new(
        RegisterKey.FromUtf8(row.Bytes(0)),
        new Ballot(row.Number(1), new ProposerId(row.Id(2))),
        row.Bytes(3).ToArray());

    private static void Delete(string path)
    {
        try
        {
            File.Delete(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The next opening of the store tries again.
        }
    }
}
