using System.Runtime.InteropServices;
using System.Text;
using System.Text.RegularExpressions;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// Recognises an <c>emptyDir</c> of Kubernetes, which is deleted with its pod. It has the file system of the machine's
/// disk, so only the origin of its mount shows what it is.
/// </summary>
internal static partial class PodFolder
{
    private const string Origin = "/kubernetes.io~empty-dir/";
    private const int PathBytesMax = 4096; // PATH_MAX

    /// <summary>Returns why a folder is not safe for a store; null if it is no <c>emptyDir</c>, or unknown.</summary>
    public static string? FindProblem(string folder)
    {
        try
        {
            return OperatingSystem.IsLinux() && IsEmptyDir(Resolve(folder), File.ReadLines("/proc/self/mountinfo"))
                ? $"{folder} is in an emptyDir of Kubernetes, which is deleted with its pod. A rollout would lose " +
                    "the store. Use a StatefulSet with a persistent volume for each node. If this cluster may lose " +
                    $"its data, set {nameof(SqliteAcceptorOptions.AllowAnyFileSystem)}."
                : null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null; // A sandbox may hide the mounts.
        }
    }

    /// <param name="folder">A full path without links.</param>
    /// <param name="mounts">
    /// Linux's lines about the mounts. The fourth field is the mounted folder, and the fifth is where it appears.
    /// </param>
    public static bool IsEmptyDir(string folder, IEnumerable<string> mounts)
    {
        var (root, place) = ("", "");
        folder = $"{folder.TrimEnd('/')}/";
        foreach (var fields in mounts.Select(static line => line.Split(' ')).Where(static fields => fields.Length > 4))
        {
            var point = $"{Unescape(fields[4]).TrimEnd('/')}/";
            if (point.Length >= place.Length && folder.StartsWith(point, StringComparison.Ordinal))
            {
                (root, place) = (fields[3], point); // The innermost mount counts, and of equal ones the latest.
            }
        }

        return $"{root}/{folder[place.Length..]}".Contains(Origin, StringComparison.Ordinal);
    }

    private static string Unescape(string field) =>
        Octal().Replace(field, static match => $"{(char)Convert.ToInt32(match.Value[1..], 8)}");

    private static string Resolve(string folder)
    {
        var resolved = new byte[PathBytesMax];
        return RealPath(folder, resolved) == 0
            ? folder
            : Encoding.UTF8.GetString(resolved, 0, Array.IndexOf(resolved, (byte)0));
    }

    [GeneratedRegex(@"\\[0-7]{3}")]
    private static partial Regex Octal();

    [LibraryImport("libc", EntryPoint = "realpath", StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint RealPath(string path, [Out] byte[] resolved);
}
