using System.Net;
using System.Net.NetworkInformation;
using System.Runtime.InteropServices;
using System.Text;

namespace CasPaxos.Sqlite;

/// <summary>Identifies this machine, to detect two slots on one machine: they would fail together.</summary>
internal static partial class MachineName
{
    /// <summary>The name of this machine.</summary>
    public static string Value { get; } = Of(ReadBootId, ReadHostName, ReadInstallation);

    /// <summary>Makes the name from the answers of the operating system. Each may be missing, or fail.</summary>
    /// <param name="bootId">
    /// A random id of this boot. It is best: all containers of a machine see the same id, but have different host
    /// names, and machines from one image have different ids, but may have the same host name.
    /// </param>
    /// <param name="hostName">The whole host name, with its domain.</param>
    /// <param name="installation">An id of the installed system. Machines from one image may share it.</param>
    public static string Of(Func<string?> bootId, Func<string?> hostName, Func<string?> installation) =>
        Ask(bootId) is { } boot ? $"machine {boot}"
        : $"machine {Ask(hostName)?.ToLowerInvariant() ?? Environment.MachineName} {Ask(installation)}".TrimEnd();

    private static string? Ask(Func<string?> question)
    {
        try
        {
            return question()?.Trim() is { Length: > 0 } answer ? answer : null; // A sandbox may mask a file.
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException
            or System.ComponentModel.Win32Exception or System.Security.SecurityException or NotSupportedException)
        {
            return null;
        }
    }

    private static unsafe string? ReadBootId()
    {
        if (!OperatingSystem.IsMacOS())
        {
            return OperatingSystem.IsWindows() ? null : File.ReadAllText("/proc/sys/kernel/random/boot_id");
        }

        nuint length = 64;
        var text = stackalloc byte[(int)length];
        return ReadSystemValue("kern.bootsessionuuid", text, ref length, 0, 0) == 0
            ? Encoding.ASCII.GetString(text, (int)length).TrimEnd('\0')
            : null;
    }

    /// <summary>
    /// <see cref="Environment.MachineName"/> is cut after 15 characters on Windows, and at the first dot elsewhere.
    /// </summary>
    private static string ReadHostName() => OperatingSystem.IsWindows()
        ? $"{Dns.GetHostName()}.{IPGlobalProperties.GetIPGlobalProperties().DomainName}".TrimEnd('.')
        : Dns.GetHostName();

    private static string? ReadInstallation() => OperatingSystem.IsWindows()
        ? Microsoft.Win32.Registry.GetValue(
            @"HKEY_LOCAL_MACHINE\SOFTWARE\Microsoft\Cryptography", "MachineGuid", defaultValue: null) as string
        : File.ReadAllText("/etc/machine-id");

    [LibraryImport("libc", EntryPoint = "sysctlbyname", StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial int ReadSystemValue(
        string name, byte* value, ref nuint length, nint newValue, nuint newLength);
}
