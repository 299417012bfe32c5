using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers.Backups;

/// <summary>Backups in a folder. Only their owner can read the files.</summary>
internal sealed class FolderStorage(string root) : IBackupStorage
{
    private const string Partial = ".partial";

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
                .ToList().ForEach(File.Delete);
            Copy(content, Path.Combine(folder, $"{Guid.NewGuid():n}{Partial}"), path);
        },
        cancellationToken);

    public Task ReadAsync(string name, Stream target, CancellationToken cancellationToken) => RunAsync(
        () =>
        {
            using var file = File.OpenRead(Path.Combine(root, name));
            file.CopyTo(target);
        },
        cancellationToken);

    public async Task<List<(string Name, long Bytes)>> ListAsync(string folder, CancellationToken cancellationToken)
    {
        var files = new List<(string, long)>();
        await RunAsync(
            () =>
            {
                var top = new DirectoryInfo(Path.Combine(root, folder));
                var clusters = top.Exists ? top.GetDirectories().Where(one => Guid.TryParse(one.Name, out _)) : [];
                foreach (var file in clusters.Prepend(top).Where(one => one.Exists).SelectMany(one => one.GetFiles()))
                {
                    // Another silo may delete the file meanwhile.
                    var name = Path.GetRelativePath(root, file.FullName).Replace('\\', '/');
                    files.AddRange(file.Exists ? [(name, file.Length)] : []);
                }
            },
            cancellationToken);
        return files;
    }

    public Task DeleteAsync(string name, CancellationToken cancellationToken) =>
        RunAsync(() => File.Delete(Path.Combine(root, name)), cancellationToken);

    public void Dispose()
    {
    }

    private static void Copy(Stream content, string partial, string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, BufferSize = 0 };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        try
        {
            using var file = new FileStream(partial, options);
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
