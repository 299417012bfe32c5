using System.Runtime.InteropServices;

namespace CasPaxos.Sqlite;

/// <summary>
/// Identifies the file of a store among those of one machine, even before it exists. Its path does not: containers have
/// different folders under one path, and links and mounts give one folder several paths.
/// </summary>
/// <remarks>
/// This only lets an init refuse a shared file before it writes anything. The lock of the store refuses it in any case.
/// </remarks>
internal static partial class FileLocation
{
    private const int WorkingDirectory = -100; // AT_FDCWD
    private const uint WantsInode = 0x100; // STATX_INO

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

        return folder is not null && FindInode(folder) is { } inode
            ? $"{inode}/{Path.GetRelativePath(folder, path)}"
            : $"process {Process} {path}";
    }

    private static string? FindInode(string folder)
    {
        try
        {
            return ReadStatus(WorkingDirectory, folder, flags: 0, WantsInode, out var status) == 0
                ? $"device {status.DeviceMajor}:{status.DeviceMinor} inode {status.Inode}"
                : null;
        }
        catch (EntryPointNotFoundException)
        {
            return null; // An old C library.
        }
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ReadStatus(int folder, string path, int flags, uint mask, out FileStatus status);

    /// <summary>Linux's <c>struct statx</c>. Unlike <c>struct stat</c>, it is the same on all processors.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct FileStatus
    {
        [FieldOffset(32)]
        public ulong Inode;

        [FieldOffset(136)]
        public uint DeviceMajor;

        [FieldOffset(140)]
        public uint DeviceMinor;
    }
}
