using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// Moves the files of a store that has left its cluster into a folder beside them. The node then has an empty store,
/// and a salvage can still read the old one. The store must be closed. All methods throw the exceptions of files.
/// </summary>
/// <param name="path">The full path of the store's file.</param>
internal sealed class SetAsideStores(string path)
{
    private const string Prefix = "set-aside-";
    private const string Unfinished = ".moving";

    private readonly string _folder = Path.GetDirectoryName(path)!;

    /// <summary>Returns the folders of a cluster's former stores. Those of another may be its last copies.</summary>
    public IReadOnlyList<string> List(Guid clusterId) =>
        [.. Find($"{Prefix}{clusterId:n}-*").Where(static folder => !IsUnfinished(folder))];

    /// <summary>Sets the store aside. After a crash, <see cref="Finish"/> does the rest.</summary>
    /// <returns>The folder that has its files now.</returns>
    public string Move(Guid clusterId, Guid incarnation)
    {
        // The same store may be put back by hand, and is then set aside once more.
        var name = Enumerable.Range(1, int.MaxValue - 1)
            .Select(number => Path.Combine(_folder, $"{Prefix}{clusterId:n}-{incarnation:n}-{number}"))
            .First(static folder => !Directory.Exists(folder));
        DiskSync.CreateFolder(name + Unfinished);
        Finish();
        return name;
    }

    /// <summary>Ends a move that was interrupted. Call it before the store is opened or created.</summary>
    public void Finish()
    {
        foreach (var moving in Find($"{Prefix}*{Unfinished}"))
        {
            // Only one process may do this. Its lock file is the last to go.
            var lockFile = $"{path}.lock";
            using (Files.StoreLock.Take(path))
            {
                foreach (var file in Directory.GetFiles(_folder, $"{Path.GetFileName(path)}*")
                    .Where(file => file != lockFile))
                {
                    BusyFiles.Move(file, Path.Combine(moving, Path.GetFileName(file)));
                }
            }

            var movedLock = Path.Combine(moving, Path.GetFileName(lockFile));
            BusyFiles.Move(lockFile, movedLock, overwrite: true);
            DiskSync.SyncFolder(moving);
            DiskSync.SyncFolder(_folder);

            // This must be durable before a new store exists, which the next start would otherwise move too.
            Directory.Move(moving, moving[..^Unfinished.Length]);
            DiskSync.SyncFolder(_folder);
        }
    }

    private static bool IsUnfinished(string folder) => folder.EndsWith(Unfinished, StringComparison.Ordinal);

    /// <summary>If the folder cannot be read, the store says so when it is opened.</summary>
    private string[] Find(string pattern) => Directory.Exists(_folder)
        ? Directory.GetDirectories(_folder, pattern, new EnumerationOptions { IgnoreInaccessible = true })
        : [];
}
