using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using CasPaxos.Orleans.Direct;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Queries;

/// <summary>
/// The private folder of a silo's views: in its data directory, or else a temporary one. It deletes the files that
/// nothing follows any more, because they would keep the data of forgotten grains. Safe for concurrent use.
/// </summary>
internal sealed partial class ViewFolder(IServiceProvider services) : IDisposable
{
    /// <summary>Four times what a node reserves, so a view stops long before the store beside it does.</summary>
    private const long FreeMebibytesMin = 256;
    private const string TemporaryPrefix = "caspaxos-views-";
    private const string LockName = "lock";

    private readonly Lock _gate = new();
    private string? _path;
    private FileStream? _temporaryLock;

    /// <summary>Returns the file of a view, and deletes its other ones (rule Q9).</summary>
    /// <param name="view">The view.</param>
    /// <param name="schema">Its source and its tables. A file is never used for other ones.</param>
    public string ChooseFile(QueryDefinition view, ViewSchema schema)
    {
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(schema.Identity)), 0, 8);
        var (folder, stem) = (Open(), $"{view.Name}.v{view.Version}.{hash}");
        if (Directory.GetFiles(folder, $"{stem}.*.db") is [var known])
        {
            return known;
        }

        if (Directory.GetFiles(folder, $"{view.Name}.v{view.Version}.*.db") is [var other] && schema.Fits(other))
        {
            return other;
        }

        // The name is new, because queries may still have a damaged predecessor and its log open.
        Delete(view);
        var path = Path.Combine(folder, $"{stem}.{RandomNumberGenerator.GetHexString(8, lowercase: true)}.db");
        File.WriteAllBytes(path, []);
        Restrict(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        return path;
    }

    public void Delete(QueryDefinition view) => DeleteFiles(Open(), name => name == view.Name);

    /// <summary>Returns null unless the disk is nearly full.</summary>
    public string? FindShortage() => new DriveInfo(Open()).AvailableFreeSpace >> 20 is < FreeMebibytesMin and var free
        ? $"The view pauses, because the disk of {_path} has {free} MiB free. It needs {FreeMebibytesMin} MiB."
        : null;

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _temporaryLock, null) is { } held)
        {
            held.Dispose();
            DeleteIfAbandoned(_path!);
        }
    }

    private static void Restrict(string path, UnixFileMode mode)
    {
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(path, mode);
        }
    }

    private static FileStream TakeLock(string folder, FileMode mode) =>
        File.Open(Path.Combine(folder, LockName), mode, FileAccess.Write, FileShare.None);

    private static void DeleteFiles(string folder, Func<string, bool> isUnwanted)
    {
        foreach (var file in Directory.GetFiles(folder))
        {
            if (FileName().Match(Path.GetFileName(file)) is { Success: true } name && isUnwanted(name.Groups[1].Value))
            {
                File.Delete(file);
            }
        }
    }

    /// <summary>A silo holds the lock of its temporary folder until it ends, also if it is killed.</summary>
    private static void DeleteIfAbandoned(string folder)
    {
        try
        {
            using (var taken = TakeLock(folder, FileMode.Open))
            {
                if (taken.Length == 0 || new DirectoryInfo(folder).LinkTarget is not null)
                {
                    return; // Its owner is just taking the lock, or it is not ours.
                }
            }

            DeleteFiles(folder, static _ => true);
            File.Delete(Path.Combine(folder, LockName));
            Directory.Delete(folder);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // Its silo runs, or belongs to another user.
        }
    }

    [GeneratedRegex(@"^([\w-]+)\.v\d+\.[0-9a-f]{16}\.[0-9a-f]{8}\.db(-wal|-shm|-journal)?$")]
    private static partial Regex FileName();

    private string Open()
    {
        lock (_gate)
        {
            if (!Directory.Exists(_path))
            {
                _path = services.GetService<INodeSlots>()?.DataDirectory is { } data ? OpenIn(data) : OpenTemporary();
            }

            return _path;
        }
    }

    private string OpenIn(string dataDirectory)
    {
        var folder = Directory.CreateDirectory(Path.Combine(dataDirectory, "views")).FullName;
        Restrict(folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        DeleteFiles(folder, name => !services.GetServices<QueryDefinition>()
            .Any(added => added.Kind == QueryDefinition.View && added.Name == name));
        return folder;
    }

    private string OpenTemporary()
    {
        Array.ForEach(Directory.GetDirectories(Path.GetTempPath(), $"{TemporaryPrefix}*"), DeleteIfAbandoned);
        var folder = Directory.CreateTempSubdirectory(TemporaryPrefix).FullName;
        _temporaryLock?.Dispose();
        _temporaryLock = TakeLock(folder, FileMode.CreateNew);
        _temporaryLock.SetLength(1);
        return folder;
    }
}
