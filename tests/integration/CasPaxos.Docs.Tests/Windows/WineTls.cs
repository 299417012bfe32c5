namespace CasPaxos.Docs.Tests;

/// <summary>What the tests of TLS under Wine share.</summary>
internal static class WineTls
{
    /// <summary>A script that makes two authorities, and a silo's certificate as PEM and as PKCS#12.</summary>
    public static string IssueCertificates => """
        issue() {
            openssl req -x509 -newkey rsa:2048 -nodes -keyout $1.key -out $1.crt -subj /CN=$1 "${@:2}" 2>said
        }
        issue ca; issue other
        issue silo -CA ca.crt -CAkey ca.key -addext subjectAltName=DNS:silo -addext basicConstraints=CA:FALSE \
            -addext extendedKeyUsage=serverAuth,clientAuth
        openssl pkcs12 -export -in silo.crt -inkey silo.key -out 'ж key.pfx' -passout pass:secret
        """;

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
