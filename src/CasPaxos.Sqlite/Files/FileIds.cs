using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace CasPaxos.Sqlite.Files;

/// <summary>Asks the file system what tells a file from its copies.</summary>
internal static partial class FileIds
{
    private const int WorkingDirectory = -100; // AT_FDCWD
    private const uint HasInode = 0x100; // STATX_INO
    private const uint HasBirth = 0x800; // STATX_BTIME

    /// <summary>
    /// Returns an id of letters and digits that a file keeps when it is renamed, or when its owner or mode changes. It
    /// lacks the number of the device, which can differ after each mount.
    /// </summary>
    /// <remarks>
    /// Linux soon uses an inode again, but lets no program set the time of birth. On Windows and macOS, the reverse is
    /// true. If the file system tells neither, all files have the same id.
    /// </remarks>
    /// <exception cref="IOException">The file cannot be opened.</exception>
    public static string Of(string path) =>
        FindBirthOnLinux(path) is { } birth ? string.Create(CultureInfo.InvariantCulture, $"b{birth.Ticks:x}")
        : FindNumber(path) is { } number ? string.Create(CultureInfo.InvariantCulture, $"i{number:x}")
        : "none";

    /// <summary>Returns true if a file's last change is older than the file. Copies that keep times are so.</summary>
    public static bool IsYoungerThanItsContent(string path) =>
        (OperatingSystem.IsLinux() ? FindBirthOnLinux(path) : File.GetCreationTimeUtc(path))
        > File.GetLastWriteTimeUtc(path);

    /// <summary>Names the device and the inode of a file or folder, on Linux; null if they are unknown.</summary>
    public static string? FindInode(string path) => ReadOnLinux(path) is { } status
        ? $"device {status.DeviceMajor}:{status.DeviceMinor} inode {status.Inode}"
        : null;

    private static DateTime? FindBirthOnLinux(string path) =>
        ReadOnLinux(path) is { BirthSeconds: > 0 and < 1L << 36 } status && (status.Known & HasBirth) != 0
            ? DateTime.UnixEpoch.AddTicks(
                (status.BirthSeconds * TimeSpan.TicksPerSecond)
                + (status.BirthNanoseconds / TimeSpan.NanosecondsPerTick))
            : null;

    private static ulong? FindNumber(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            using var file = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
            return ReadWindowsStatus(file, out var status) ? ((ulong)status.IndexHigh << 32) | status.IndexLow : null;
        }

        if (OperatingSystem.IsMacOS())
        {
            var result = RuntimeInformation.ProcessArchitecture == Architecture.X64
                ? ReadIntelMacStatus(path, out var mac)
                : ReadMacStatus(path, out mac);
            return result == 0 ? mac.Inode : null;
        }

        return ReadOnLinux(path)?.Inode;
    }

    private static LinuxStatus? ReadOnLinux(string path)
    {
        try
        {
            return OperatingSystem.IsLinux()
                && ReadLinuxStatus(WorkingDirectory, path, flags: 0, HasInode | HasBirth, out var status) == 0
                    ? status
                    : null;
        }
        catch (EntryPointNotFoundException)
        {
            return null; // An old C library.
        }
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ReadLinuxStatus(int folder, string path, int flags, uint mask, out LinuxStatus status);

    [LibraryImport("libc", EntryPoint = "stat", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ReadMacStatus(string path, out MacStatus status);

    [LibraryImport("libc", EntryPoint = "stat$INODE64", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ReadIntelMacStatus(string path, out MacStatus status);

    [LibraryImport("kernel32.dll", EntryPoint = "GetFileInformationByHandle")]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool ReadWindowsStatus(SafeFileHandle file, out WindowsStatus status);

    /// <summary>Linux's <c>struct statx</c>. Unlike <c>struct stat</c>, it is the same on all processors.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct LinuxStatus
    {
        [FieldOffset(0)]
        public uint Known;

        [FieldOffset(32)]
        public ulong Inode;

        [FieldOffset(80)]
        public long BirthSeconds;

        [FieldOffset(88)]
        public uint BirthNanoseconds;

        [FieldOffset(136)]
        public uint DeviceMajor;

        [FieldOffset(140)]
        public uint DeviceMinor;
    }

    /// <summary>The <c>struct stat</c> of macOS, with inodes of 64 bits.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 144)]
    private struct MacStatus
    {
        [FieldOffset(8)]
        public ulong Inode;
    }

    /// <summary>Windows' <c>BY_HANDLE_FILE_INFORMATION</c>.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 52)]
    private struct WindowsStatus
    {
        [FieldOffset(44)]
        public uint IndexHigh;

        [FieldOffset(48)]
        public uint IndexLow;
    }
}
