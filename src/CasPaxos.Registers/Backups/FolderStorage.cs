using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers.Backups;

/// <summary>Backups in a folder. Only their owner can read the files.</summary>
internal sealed class FolderStorage(string root) : IBackupStorage
{
    private const string Partial = ".partial";
    private const int PageFiles = 100;
    private const long FreeBytesMin = 64 * 1024 * 1024;

    /// <summary>A copy that has stood still for so long belongs to a process that has died.</summary>
    private static readonly TimeSpan Abandoned = TimeSpan.FromHours(1);

    public Task CreateAsync(string name, Stream content, CancellationToken cancellationToken) => RunAsync(
        () =>
        {
            var path = Path.Combine(root, name);
            var folder = Path.GetDirectoryName(path)!;
            DiskSync.CreateFolder(folder);
            Directory.GetFiles(folder, $"*{Partial}")
                .Where(static left => DateTime.UtcNow - File.GetLastWriteTimeUtc(left) > Abandoned)
                .ToList().ForEach(TryDelete);
            RequireRoom(folder, content.Length);
            Copy(content, Path.Combine(folder, $"{Guid.NewGuid():n}{Partial}"), path);
        },
        cancellationToken);

    public Task ReadAsync(string name, Stream target, CancellationToken cancellationToken) => RunAsync(
        () =>
        {
            // On Windows, a reader would otherwise keep the writer from syncing or deleting the file.
            using var file = File.Open(
                Path.Combine(root, name), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            file.CopyTo(target);
        },
        cancellationToken);

    public Task ListAsync(
        string folder, Action<IEnumerable<(string Name, long Bytes)>> addPage, CancellationToken cancellationToken) =>
        RunAsync(
            () =>
            {
                var top = new DirectoryInfo(Path.Combine(root, folder));
                var clusters = top.Exists ? top.GetDirectories().Where(one => Guid.TryParse(one.Name, out _)) : [];
                var files = clusters.Prepend(top).Where(one => one.Exists).SelectMany(one => one.EnumerateFiles());

                // Another silo may delete a file meanwhile.
                foreach (var page in files.Where(file => file.Exists).Chunk(PageFiles))
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    addPage(page.Select(
                        file => (Path.GetRelativePath(root, file.FullName).Replace('\\', '/'), file.Length)));
                }
            },
            cancellationToken);

    public Task DeleteAsync(string name, CancellationToken cancellationToken) =>
        RunAsync(() => File.Delete(Path.Combine(root, name)), cancellationToken);

    public void Dispose()
    {
    }

    /// <summary>Refuses a file that would fill the disk of a folder, because a store may be on the same disk.</summary>
    /// <exception cref="IOException">There is too little room.</exception>
    public static void RequireRoom(string folder, long bytes)
    {
        // Windows has no figures for a network path, and some mounted buckets report a size of 0.
        if (!folder.StartsWith(@"\\", StringComparison.Ordinal)
            && new DriveInfo(folder) is { IsReady: true, TotalSize: > FreeBytesMin, AvailableFreeSpace: var free }
            && free - bytes < FreeBytesMin)
        {
            throw new IOException(
                $"The disk of '{folder}' has {free:N0} bytes free, but the backup needs {bytes:N0} and must leave " +
                $"{FreeBytesMin:N0}. Free some space, or keep fewer backups.");
        }
    }

    private static void TryDelete(string path)
    {
        try
        {
            File.Delete(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // An immutable leftover must not stop the backup. The next write tries again.
        }
    }

    private static void Copy(Stream content, string partial, string path)
    {
        try
        {
            using var file = PrivateFile.OpenNew(partial, bufferSize: 0);
            content.CopyTo(file);
            DiskSync.Publish(file, path);
        }
        finally
        {
            File.Delete(partial);
        }
    }

    /// <summary>A shared folder can hang, and must then hold neither the caller nor a thread of the pool.</summary>
    private static async Task RunAsync(Action work, CancellationToken cancellationToken)
    {
        try
        {
            await Task.Factory.StartNew(work, cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .WaitAsync(cancellationToken);
        }
        catch (UnauthorizedAccessException denied)
        {
            throw new IOException(denied.Message, denied);
        }
    }
}
