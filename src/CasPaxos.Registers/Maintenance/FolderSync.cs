using System.Runtime.InteropServices;
using System.Text;

namespace CasPaxos.Registers.Maintenance;

/// <summary>Makes the names of the files in a folder durable. .NET cannot open a folder.</summary>
internal static class FolderSync
{
    // These numbers of errors are the same on Linux and macOS.
    private const int Interrupted = 4; // EINTR
    private const int InputOutput = 5; // EIO
    private const int Invalid = 22; // EINVAL

    private const int FullSync = 51; // F_FULLFSYNC

    /// <summary>Syncs a folder.</summary>
    /// <exception cref="IOException">The folder could not be synced.</exception>
    public static void Sync(string folder)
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
            error = Sync(
                () => ErrorOf(Flush(file)), OperatingSystem.IsMacOS() ? () => ErrorOf(Control(file, FullSync)) : null);
            _ = Close(file);
        }

        if (error != 0)
        {
            throw new IOException(
                $"The folder {folder} could not be synced to the disk: {Marshal.GetPInvokeErrorMessage(error)}.");
        }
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

        // Some file systems cannot sync folders. They are used only if the options allow any file system.
        return Repeat(sync) is not Invalid and var error ? error : 0;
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

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static extern int Flush(int file);

    /// <remarks>Only for commands without an argument: on Apple's processors, .NET cannot pass one.</remarks>
    [DllImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static extern int Control(int file, int command);

    [DllImport("libc", EntryPoint = "close")]
    private static extern int Close(int file);
}
