namespace CasPaxos.Sqlite.Storage;

/// <summary>The folder of a store. Checks that its file system makes syncs durable and supports locks.</summary>
internal static class StorePlace
{
    /// <summary>Local file systems with reliable syncs and locks, under their names in .NET.</summary>
    private static readonly HashSet<string> Trusted = new(StringComparer.OrdinalIgnoreCase)
    {
        "ext2", "ext3", "ext4", "xfs", "btrfs", "zfs", "f2fs", "jfs", "reiserfs", "apfs", "hfs", "ufs", "ntfs", "refs",
    };

    /// <summary>Returns why a folder's file system is not safe for a store; null if it is safe.</summary>
    public static string? FindProblem(string folder) => FindProblem(
        folder,
        OperatingSystem.IsWindows()
            ? WindowsVolume.Of(folder)
            : new Volume(Ask(folder, static drive => drive.DriveFormat)));

    /// <summary>Does the same with what the operating system has said.</summary>
    public static string? FindProblem(string folder, Volume volume)
    {
        // Windows reports the file system of the server for a share, and a usual one for a disk in memory.
        var system = volume.Kind switch
        {
            DriveType.Network => $"{volume.Format ?? "unknown"} on a network",
            DriveType.Ram => $"{volume.Format ?? "unknown"} in memory",
            _ => volume.Format,
        };
        return system is not null && Trusted.Contains(system)
            ? null
            : $"{folder} is on a file system of the type {system ?? "unknown"}. A store on a network, in memory or " +
                "in the writable layer of a container can lose promises. Use a folder on a local disk, such as a " +
                "volume. If you know that this file system keeps synced data, set " +
                $"{nameof(SqliteAcceptorOptions.AllowAnyFileSystem)}.";
    }

    /// <summary>Makes the names of the files in a folder durable.</summary>
    /// <exception cref="StoreException">The folder could not be synced.</exception>
    public static void Sync(string folder)
    {
        try
        {
            Registers.Maintenance.DiskSync.SyncFolder(folder);
        }
        catch (IOException failure)
        {
            throw new StoreException(failure.Message, failure);
        }
    }

    /// <summary>Returns the free space, in bytes; 0 if unknown.</summary>
    public static long FreeBytes(string folder) => OperatingSystem.IsWindows()
        ? WindowsVolume.Of(folder).FreeBytes
        : Ask(folder, static drive => drive.AvailableFreeSpace);

    private static T? Ask<T>(string folder, Func<DriveInfo, T> ask)
    {
        try
        {
            return ask(new DriveInfo(folder)); // Except on Windows, it accepts any folder.
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return default;
        }
    }
}
