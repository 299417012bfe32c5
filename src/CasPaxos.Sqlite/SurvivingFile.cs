using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Salvaging;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite;

/// <summary>
/// The store of a stopped node, for a salvage. SQLite never gets its files: it would write to them, and would stop at
/// the first damage. Their pages are read directly, and the rows are sorted in a table in the temporary folder.
/// </summary>
internal sealed class SurvivingFile : ISurvivingStore
{
    private const int KeysNamedMax = 20;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("caspaxos-salvage-");
    private readonly List<string> _damage = [];
    private Connection? _connection;
    private RegisterTable? _table;

    private SurvivingFile()
    {
    }

    public StoredIdentity? Identity { get; private set; }

    public long RowsEstimate { get; private set; }

    public IReadOnlyList<string> Damage => _damage;

    /// <summary>Reads all that is intact in a store.</summary>
    /// <param name="path">The file of the store.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    /// <exception cref="ClusterException">The store is in use, has another format, or cannot be opened.</exception>
    public static async Task<SurvivingFile> OpenAsync(string path, CancellationToken cancellationToken = default)
    {
        SurvivingFile? file = null;
        try
        {
            file = new SurvivingFile();
            await Task.Run(() => file.Read(PathText.Read(path), cancellationToken), cancellationToken);
            return file;
        }
        catch (Exception failure)
        {
            await (file?.DisposeAsync() ?? ValueTask.CompletedTask);
            if (failure is not (StoreException or IOException or UnauthorizedAccessException))
            {
                throw;
            }

            throw new ClusterException(
                $"{path} cannot be read: {failure.Message}" + (failure is StoreException { Code: 0 }
                    ? ""
                    : $" Its silo must be stopped, its files must be readable, and {Path.GetTempPath()} needs room " +
                        "for a copy."));
        }
    }

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        try
        {
            return Task.FromResult(_table!.Scan(request));
        }
        catch (StoreException failure)
        {
            return Task.FromException<ScanPage>(new ClusterException(
                $"The copy in {_folder} cannot be read after the key '{request.After}': {failure.Message}"));
        }
    }

    public ValueTask DisposeAsync()
    {
        _connection?.Dispose();
        BusyFiles.DeleteFolder(_folder.FullName);
        return ValueTask.CompletedTask;
    }

    private static void CheckOwner(SurvivingPages pages, StoredIdentity? identity)
    {
        var (bytes, isIntact) = pages.ReadFromFile(StoreFiles.IdentityPage);
        if (isIntact && identity is not null && !StoreFiles.Names(bytes, identity))
        {
            throw new StoreException(
                "the file and its log belong to different stores. Put each of them into a directory of its own, and " +
                "salvage them into two files.");
        }
    }

    private void Read(string path, CancellationToken cancellationToken)
    {
        if (!StoreFiles.Exist(path))
        {
            throw new StoreException("there is no such file. Name the data directory of a node.");
        }

        // This fails while a silo has the store, and keeps a silo from opening it meanwhile.
        using var held = File.Exists($"{path}.lock") ? File.OpenHandle($"{path}.lock") : null;
        using var log = new SurvivingLog($"{path}-wal", held is null ? LogPosition.None : StoreLock.ReadNote(held));
        using var pages = new SurvivingPages(path, log);
        _connection = Connection.CreateScratch(Path.Combine(_folder.FullName, "rows.db"));
        _connection.Execute($"{RegisterTable.Schema} {LargeTable.Schema} BEGIN");
        var rows = new SurvivingRows(_table = new RegisterTable(_connection));
        foreach (var page in pages.ReadAll())
        {
            cancellationToken.ThrowIfCancellationRequested();
            foreach (var row in PageRow.FindAll(page, pages))
            {
                rows.Add(row, page);
            }
        }

        CheckOwner(pages, rows.Identity);
        Note(log.Damage is not null, $"{log.Damage}. Registers may be missing, or lack their latest changes.");
        Note(
            held is not null && StoreFiles.IsOutdated(path, pages.ReadFromFile(1).Bytes, StoreLock.ReadStamp(held)),
            $"{StoreFiles.Outdated} Registers may be missing, or have an earlier value.");
        Note(
            pages.Damaged > 0,
            $"{pages.Damaged:N0} of its {pages.Count:N0} pages are damaged or missing. Registers that were stored " +
            "there may be missing, or have an earlier value.");
        Note(_damage.Count == 0 && rows.HasDamagedEntry, "some of its latest changes fail their checksum.");
        rows.ApplyRecent(isDamaged: _damage.Count > 0);
        _connection.Execute("COMMIT");
        (Identity, RowsEstimate) = (rows.Identity, rows.Count);
        Note(
            rows.Outdated.Count > 0,
            $"the latest values of {rows.Outdated.Count:N0} registers are damaged, so it gives earlier ones: " +
            string.Join(", ", rows.Outdated.Take(KeysNamedMax)) + (rows.Outdated.Count > KeysNamedMax ? ", …" : "."));
        Note(Identity is null, "its identity is lost, so nothing shows to which cluster its registers belong.");

        void Note(bool applies, string what) => _damage.AddRange(applies ? [$"{path}: {what}"] : []);
    }
}
