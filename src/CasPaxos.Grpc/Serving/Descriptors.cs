using System.Runtime.InteropServices;

namespace CasPaxos.Grpc.Serving;

/// <summary>How many more files and sockets this process can open.</summary>
internal static class Descriptors
{
    private const int TooMany = 24; // EMFILE

    private static readonly byte[] AnyFile = [.. "/dev/null\0"u8];

    /// <summary>Returns the limit of the process, and how many descriptors are free at most; null if unknown.</summary>
    /// <remarks>A new descriptor gets the lowest free number. So all below it are in use, without counting.</remarks>
    public static (long Limit, long Free)? Measure()
    {
        var isLinux = OperatingSystem.IsLinux();
        if ((!isLinux && !OperatingSystem.IsMacOS()) || ReadLimit(isLinux ? 7 : 8, out var files) != 0) // RLIMIT_NOFILE
        {
            return null;
        }

        var limit = (long)Math.Min(files.Soft, int.MaxValue);
        var lowest = Open(AnyFile, isLinux ? 0x8_0000 : 0x100_0000); // Read only, and O_CLOEXEC.
        if (lowest < 0)
        {
            return Marshal.GetLastPInvokeError() == TooMany ? (limit, 0) : null;
        }

        _ = Close(lowest);
        return (limit, limit - lowest);
    }

    [DllImport("libc", EntryPoint = "getrlimit")]
    private static extern int ReadLimit(int resource, out Limits limits);

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    private static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "close")]
    private static extern int Close(int file);

    [StructLayout(LayoutKind.Sequential)]
    private struct Limits
    {
        public nuint Soft;
        public nuint Hard;
    }
}
