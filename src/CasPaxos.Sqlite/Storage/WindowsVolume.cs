using System.Runtime.InteropServices;

namespace CasPaxos.Sqlite.Storage;

/// <summary>What the operating system says about the volume of a folder.</summary>
/// <param name="Format">The type of its file system; null if unknown.</param>
/// <param name="Kind">The kind of drive, if the type does not show it.</param>
/// <param name="FreeBytes">The space that this process may still use; 0 if unknown.</param>
internal readonly record struct Volume(string? Format, DriveType Kind = DriveType.Unknown, long FreeBytes = 0);

/// <summary>
/// Finds the volume of a folder on Windows. <see cref="DriveInfo"/> knows only drive letters there. But a folder may be
/// on a share, or on a volume that is mounted in a folder of another one.
/// </summary>
internal static unsafe partial class WindowsVolume
{
    private const string Library = "kernel32.dll";
    private const int PathMax = 32_768;
    private const int NameMax = 261;

    /// <summary>Describes the volume of a folder.</summary>
    public static Volume Of(string folder)
    {
        fixed (char* root = new char[PathMax], format = new char[NameMax])
        {
            return FindRoot(folder, root, PathMax) == 0
                ? default
                : new Volume(
                    Describe(root, 0, 0, 0, 0, 0, format, NameMax) == 0 ? null : new string(format),
                    (DriveType)FindKind(root),
                    FindSpace(folder, out var free, 0, 0) == 0 ? 0 : free);
        }
    }

    [LibraryImport(Library, EntryPoint = "GetVolumePathNameW", StringMarshalling = StringMarshalling.Utf16)]
    private static partial int FindRoot(string path, char* root, int length);

    [LibraryImport(Library, EntryPoint = "GetVolumeInformationW")]
    private static partial int Describe(
        char* root, nint name, int nameLength, nint serial, nint partLength, nint flags, char* format, int length);

    [LibraryImport(Library, EntryPoint = "GetDriveTypeW")]
    private static partial int FindKind(char* root);

    [LibraryImport(Library, EntryPoint = "GetDiskFreeSpaceExW", StringMarshalling = StringMarshalling.Utf16)]
    private static partial int FindSpace(string folder, out long available, nint total, nint free);
}
