using CasPaxos.Sqlite.Files;

namespace CasPaxos.Sqlite;

/// <summary>
/// Identifies the file of a store among those of one machine, even before it exists. Its path does not: containers have
/// different folders under one path, and links and mounts give one folder several paths.
/// </summary>
/// <remarks>
/// This only lets an init refuse a shared file before it writes anything. The lock of the store refuses it in any case.
/// </remarks>
internal static class FileLocation
{
    private static readonly Guid Process = Guid.NewGuid();

    /// <summary>Returns a text that is equal only for the same file.</summary>
    /// <param name="path">The full path of the file.</param>
    public static string Of(string path)
    {
        if (!OperatingSystem.IsLinux())
        {
            return path.ToUpperInvariant(); // The usual file systems of Windows and macOS ignore case.
        }

        var folder = Path.GetDirectoryName(path);
        while (folder is not null && !Directory.Exists(folder))
        {
            folder = Path.GetDirectoryName(folder);
        }

        return folder is not null && FileIds.FindInode(folder) is { } inode
            ? $"{inode}/{Path.GetRelativePath(folder, path)}"
            : $"process {Process} {path}";
    }
}
