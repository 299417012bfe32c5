namespace CasPaxos.Docs.Tests;

/// <summary>Gives a program under Wine 8 the one function of Windows that its TLS client lacks.</summary>
internal static class WineTls
{
    /// <summary>
    /// .NET turns the resumption of sessions off with <c>ApplyControlToken</c>, which Wine refuses. Wine never resumes
    /// a session, so this hook makes the function report success, in the memory of that one process.
    /// </summary>
    public static string StartupHook => """
        using System.Runtime.InteropServices;

        internal static class StartupHook
        {
            private const uint ExecuteReadWrite = 0x40;

            public static void Main()
            {
            }

            public static void Initialize()
            {
                byte[] returnZero = [0x31, 0xC0, 0xC3];
                var function = NativeLibrary.GetExport(NativeLibrary.Load("sspicli.dll"), "ApplyControlToken");
                VirtualProtect(function, returnZero.Length, ExecuteReadWrite, out _);
                Marshal.Copy(returnZero, 0, function, returnZero.Length);
            }

            [DllImport("kernel32.dll")]
            private static extern bool VirtualProtect(nint address, nint bytes, uint protection, out uint before);
        }
        """;
}
