using CasPaxos.Testing;

namespace CasPaxos.Orleans.Testing;

/// <summary>
/// A small file system for the store of a node. A test can fill it, or freeze it so that all writes hang. Needs root.
/// </summary>
public sealed class NodeDisk : IAsyncDisposable, ILeftover
{
    private const int Mebibytes = 320; // 64 MiB each for the store, its log and its reserve, and some free space.

    private static readonly Lazy<Task<string?>> Check = new(CheckAsync);

    private readonly DirectoryInfo _folder = System.IO.Directory.CreateTempSubdirectory("caspaxos-disk-");

    private NodeDisk() => LeftoverCollector.Add(this);

    /// <summary>The directory at which the file system is mounted.</summary>
    public string Directory => Path.Combine(_folder.FullName, "disk");

    private string Filler => Path.Combine(Directory, "filler");

    /// <summary>Null if this machine allows such a file system; otherwise the reason why not.</summary>
    public static Task<string?> SkipReasonAsync() => Check.Value;

    /// <summary>Creates and mounts the file system.</summary>
    public static async Task<NodeDisk> CreateAsync()
    {
        var disk = new NodeDisk();
        try
        {
            var image = Path.Combine(disk._folder.FullName, "image");
            await RunAsync(
                $"mkdir {disk.Directory} && truncate -s {Mebibytes}M {image} && mkfs.ext4 -q {image} && " +
                $"mount -o loop {image} {disk.Directory}");
            return disk;
        }
        catch
        {
            await disk.DisposeAsync();
            throw;
        }
    }

    /// <summary>Fills the file system.</summary>
    public Task FillAsync() => RunAsync($"cat /dev/zero > {Filler} 2>/dev/null || true");

    /// <summary>Fills the file system until only so much is free.</summary>
    public Task LeaveAsync(int mebibytesLeft) =>
        RunAsync($"fallocate -l {new DriveInfo(Directory).AvailableFreeSpace - (mebibytesLeft << 20)} {Filler}");

    /// <summary>Leaves an empty directory, as after a start of the machine without this disk.</summary>
    public Task UnmountAsync() => RunAsync($"umount {Directory}");

    /// <summary>Undoes <see cref="FillAsync"/>.</summary>
    public Task EmptyAsync() => RunAsync($"rm {Filler}");

    /// <summary>Makes all writes wait until <see cref="ThawAsync"/>.</summary>
    public Task FreezeAsync() => RunAsync($"fsfreeze -f {Directory}");

    /// <summary>Undoes <see cref="FreezeAsync"/>.</summary>
    public Task ThawAsync() => RunAsync($"fsfreeze -u {Directory}");

    /// <summary>Removes the file system.</summary>
    public ValueTask DisposeAsync()
    {
        Remove();
        return ValueTask.CompletedTask;
    }

    /// <inheritdoc/>
    public void Remove()
    {
        LeftoverCollector.Forget(this);
        using var process = System.Diagnostics.Process.Start("sh", [
            "-c",
            $"{{ fsfreeze -u {Directory}; umount -l {Directory}; rm -r {_folder.FullName}; }} 2>/dev/null",
        ]);
        process.WaitForExit();
    }

    private static async Task<string?> CheckAsync()
    {
        if (!Processes.IsRoot)
        {
            return "Only root can mount file systems.";
        }

        try
        {
            await using var disk = await CreateAsync();
            await disk.FreezeAsync();
            await disk.ThawAsync();
            return null;
        }
        catch (Exception failure) when (failure is InvalidOperationException or System.ComponentModel.Win32Exception)
        {
            return $"A file system cannot be mounted and frozen here: {failure.Message}";
        }
    }

    private static Task RunAsync(string script) => Processes.RunAsync(Processes.Command("sh", "-ec", script));
}
