using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Makes files and their names durable, and reports every failure of the disk. Nothing else may sync: except on
/// Windows, .NET's own calls return normally when the sync has failed. .NET cannot open a folder either.
/// </summary>
internal static class DiskSync
{
    // These numbers of errors are the same on Linux and macOS.
    private const int Interrupted = 4; // EINTR
    private const int InputOutput = 5; // EIO
    private const int Invalid = 22; // EINVAL

    private const int FullSync = 51; // F_FULLFSYNC

    /// <summary>
    /// The <c>fsync</c> that SQLite and .NET call. An import from the C library would bypass a preloaded library that
    /// replaces it, such as one that tests power failures.
    /// </summary>
    private static readonly Lazy<FileCall> Flush = new(static () => Find("fsync"));

    private static readonly Lazy<FileCall> FlushData = new(static () => Find("fdatasync"));

    [UnmanagedFunctionPointer(CallingConvention.Cdecl, SetLastError = true)]
    private delegate int FileCall(int file);

    /// <summary>Makes the content of a file durable, with what is still in the buffer of its stream.</summary>
    /// <exception cref="IOException">The file could not be synced. Its content on the disk is unknown.</exception>
    public static void SyncFile(FileStream file)
    {
        file.Flush();
        SyncFile(file.SafeFileHandle, file.Name);
    }

    /// <summary>Makes the content of a file durable. The caller keeps it open meanwhile.</summary>
    /// <exception cref="IOException">The file could not be synced. Its content on the disk is unknown.</exception>
    public static void SyncFile(SafeFileHandle file, string path)
    {
        ObjectDisposedException.ThrowIf(file.IsClosed, file);
        if (OperatingSystem.IsWindows())
        {
            RandomAccess.FlushToDisk(file);
            return;
        }

        Check(Sync((int)file.DangerousGetHandle()), $"The file {path}");
        GC.KeepAlive(file);
    }

    /// <summary>Makes the content and the length of a file durable, but not its times. Only for Linux.</summary>
    /// <returns>False if the sync has failed. The content on the disk is then unknown.</returns>
    public static bool TrySyncData(int file) => Repeat(() => ErrorOf(FlushData.Value(file))) == 0;

    /// <summary>
    /// Closes a complete file, and gives it its name in the same folder. After a power failure, the name has the whole
    /// file or does not exist.
    /// </summary>
    /// <exception cref="IOException">The name exists; or a sync has failed, and the file was deleted.</exception>
    public static void Publish(FileStream file, string path)
    {
        SyncOrRemove(
            () =>
            {
                using (file)
                {
                    SyncFile(file);
                }
            },
            () => File.Delete(file.Name));
        BusyFiles.Move(file.Name, path);
        SyncOrRemove(
            () =>
            {
                if (OperatingSystem.IsWindows())
                {
                    BusyFiles.Retry(() =>
                    {
                        using var named = File.OpenHandle(
                            path, access: FileAccess.Write, share: FileShare.ReadWrite | FileShare.Delete);
                        SyncFile(named, path); // Only this makes the new name durable there.
                    });
                }

                SyncFolder(Path.GetDirectoryName(file.Name)!);
            },
            () => File.Delete(path));
    }

    /// <summary>Makes a folder and its parents, so that a power failure does not remove them.</summary>
    /// <exception cref="IOException">A folder could not be made or synced.</exception>
    public static void CreateFolder(string folder)
    {
        folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder));
        if (!Directory.Exists(folder) && Path.GetDirectoryName(folder) is { } parent)
        {
            CreateFolder(parent);
            Directory.CreateDirectory(folder);
            SyncOrRemove(() => SyncFolder(parent), () => Directory.Delete(folder));
        }
    }

    /// <summary>Makes the names of the files in a folder durable.</summary>
    /// <exception cref="IOException">The folder could not be synced.</exception>
    public static void SyncFolder(string folder)
    {
        if (OperatingSystem.IsWindows())
        {
            return; // NTFS keeps names in its journal, which is written with the next sync of a file in the folder.
        }

        // Read only, and O_CLOEXEC: a process that the application starts meanwhile must not inherit the folder.
        var flags = OperatingSystem.IsMacOS() ? 0x100_0000 : OperatingSystem.IsLinux() ? 0x8_0000 : 0;
        var file = -1;
        var error = Repeat(() => ErrorOf(file = Open(Encoding.UTF8.GetBytes($"{folder}\0"), flags)));
        if (error == 0)
        {
            error = Sync(file);
            _ = Close(file);
        }

        Check(error, $"The folder {folder}");
    }

    /// <summary>Uses the strongest call that the file system supports. Each returns its error, or 0.</summary>
    /// <param name="sync">Calls <c>fsync</c>.</param>
    /// <param name="fullSync">On macOS, the call that also empties the cache of the disk; otherwise null.</param>
    /// <returns>The error; 0 if there is none.</returns>
    public static int Sync(Func<int> sync, Func<int>? fullSync)
    {
        if (fullSync is not null && Repeat(fullSync) is (0 or InputOutput) and var result)
        {
            return result;
        }

        // Some file systems cannot sync at all. A store uses them only if its options allow any file system.
        return Repeat(sync) is not Invalid and var error ? error : 0;
    }

    private static int Sync(int file) => Sync(
        () => ErrorOf(Flush.Value(file)), OperatingSystem.IsMacOS() ? () => ErrorOf(Control(file, FullSync)) : null);

    private static FileCall Find(string name) => Marshal.GetDelegateForFunctionPointer<FileCall>(
        NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), name));

    private static void Check(int error, string what)
    {
        if (error != 0)
        {
            throw new IOException($"{what} could not be synced to the disk: {Marshal.GetPInvokeErrorMessage(error)}.");
        }
    }

    /// <summary>A second sync can succeed without writing what the first one has lost. So nothing may remain.</summary>
    private static void SyncOrRemove(Action sync, Action remove)
    {
        try
        {
            sync();
        }
        catch (IOException)
        {
            try
            {
                remove();
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                // The failure of the sync says more.
            }

            throw;
        }
    }

    private static int Repeat(Func<int> call)
    {
        int error;
        do
        {
            error = call();
        }
        while (error == Interrupted);

        return error;
    }

    private static int ErrorOf(int result) => result < 0 ? Marshal.GetLastPInvokeError() : 0;

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    private static extern int Open(byte[] path, int flags);

    /// <remarks>Only for commands without an argument: on Apple's processors, .NET cannot pass one.</remarks>
    [DllImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static extern int Control(int file, int command);

    [DllImport("libc", EntryPoint = "close")]
    private static extern int Close(int file);
}
