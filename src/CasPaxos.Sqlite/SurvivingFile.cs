using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite;

/// <summary>
/// The store of a stopped node, for a salvage. Opening a store recovers its log, which writes. The files may be the
/// last ones of their cluster, so only a copy of them is opened.
/// </summary>
internal sealed class SurvivingFile : ISurvivingStore
{
    private readonly DirectoryInfo _copy;
    private readonly Store _store;

    private SurvivingFile(DirectoryInfo copy, Store store) => (_copy, _store) = (copy, store);

    public StoredIdentity Identity => _store.Identity;

    public long RowsEstimate { get; private init; }

    /// <summary>Copies a store into the temporary folder, and opens the copy.</summary>
    /// <param name="path">The file of the store.</param>
    /// <param name="counts">False to leave out the count of the rows, which reads every page.</param>
    /// <exception cref="ClusterException">The store is in use, or cannot be read.</exception>
    public static async Task<SurvivingFile> OpenAsync(string path, bool counts = true)
    {
        var copy = Directory.CreateTempSubdirectory("caspaxos-salvage-");
        Store? store = null;
        try
        {
            var target = Path.Combine(copy.FullName, Path.GetFileName(path));
            Copy(path, target);
            store = Store.Open(new SqliteAcceptorOptions { Path = target, AllowAnyFileSystem = true });
            return new SurvivingFile(copy, store) { RowsEstimate = counts ? await store.ReadAsync(CountRows) : 0 };
        }
        catch (Exception failure) when (failure is StoreException or IOException or UnauthorizedAccessException)
        {
            store?.Dispose();
            copy.Delete(recursive: true);

            // If the count has met a damaged page, a new copy can still give the rows before this page.
            return store is not null && counts ? await OpenAsync(path, counts: false) : throw new ClusterException(
                $"{path} cannot be read: {failure.Message} Its silo must be stopped, and {Path.GetTempPath()} needs " +
                "room for a copy.");
        }
    }

    public async Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        try
        {
            return await _store.ScanAsync(request with { Epoch = _store.Recent.State.Epoch });
        }
        catch (StoreException failure)
        {
            throw new ClusterException($"The store cannot be read after the key '{request.After}': {failure.Message}");
        }
    }

    public ValueTask DisposeAsync()
    {
        _store.Dispose();
        _copy.Delete(recursive: true);
        return ValueTask.CompletedTask;
    }

    /// <summary>
    /// Copies the file and its log. Without the note of the lock file, a damaged log is used as far as it is intact.
    /// </summary>
    private static void Copy(string path, string target)
    {
        // This fails while a silo has the store, and keeps a silo from opening it meanwhile.
        using var held = File.Exists($"{path}.lock") ? File.OpenRead($"{path}.lock") : null;
        foreach (var suffix in File.Exists($"{path}-wal") ? ["", "-wal"] : (string[])[""])
        {
            File.Copy(path + suffix, target + suffix);
            new FileInfo(target + suffix).IsReadOnly = false;
        }
    }

    private static long CountRows(StoreSession session)
    {
        var count = session.Connection.Prepare("SELECT count(*) FROM register");
        try
        {
            return count.Step() ? count.Number(0) : 0;
        }
        finally
        {
            count.Reset();
        }
    }
}
