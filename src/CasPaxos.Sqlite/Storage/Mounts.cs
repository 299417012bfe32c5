using System.Runtime.InteropServices;
using System.Text;
using System.Text.RegularExpressions;

namespace CasPaxos.Sqlite.Storage;

/// <summary>Reads what Linux has mounted. All paths are full, and have no links.</summary>
internal static partial class Mounts
{
    private const int PathBytesMax = 4096; // PATH_MAX

    /// <summary>Returns the lines about the present mounts; none if they are not known.</summary>
    public static string[] ReadPresent() => Read("/proc/self/mountinfo");

    /// <summary>Returns the lines about what should be mounted; none if they are not known.</summary>
    public static string[] ReadPlanned() => Read("/etc/fstab");

    /// <summary>Returns the mount that has a folder: where it appears, and which folder of its disk it shows.</summary>
    /// <returns>Empty texts if there is none. Otherwise the point ends with a slash.</returns>
    public static (string Point, string Root) Find(string folder, IEnumerable<string> present)
    {
        var found = (Point: "", Root: "");
        foreach (var fields in present.Select(static line => line.Split(' ')).Where(static fields => fields.Length > 4))
        {
            var point = AsFolder(Unescape(fields[4]));
            if (point.Length >= found.Point.Length && AsFolder(folder).StartsWith(point, StringComparison.Ordinal))
            {
                found = (point, fields[3]); // The innermost mount counts, and of equal ones the latest.
            }
        }

        return found;
    }

    /// <summary>Returns true if a folder would be on a volume at a mount point, but is on the disk below it.</summary>
    public static bool IsMissing(string point, string folder, IEnumerable<string> present) =>
        AsFolder(folder).StartsWith(AsFolder(point), StringComparison.Ordinal)
        && Find(folder, present).Point is [_, ..] found && found.Length < AsFolder(point).Length;

    /// <summary>Returns the mount points in the lines of <c>fstab</c>.</summary>
    public static IEnumerable<string> PointsOf(IEnumerable<string> planned) => planned
        .Select(static line => line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries))
        .Where(static fields => fields is [[not '#', ..], ['/', ..], ..])
        .Select(static fields => Unescape(fields[1]));

    /// <summary>Returns the full path of a folder without links. The folder need not exist.</summary>
    public static string Resolve(string folder)
    {
        folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder));
        var resolved = new byte[PathBytesMax];
        return OperatingSystem.IsLinux() && RealPath(folder, resolved) != 0
            ? Encoding.UTF8.GetString(resolved, 0, Array.IndexOf(resolved, (byte)0))
            : Path.GetDirectoryName(folder) is { } parent ? Path.Combine(Resolve(parent), Path.GetFileName(folder))
            : folder;
    }

    public static string AsFolder(string path) => $"{path.TrimEnd('/')}/";

    private static string[] Read(string file)
    {
        try
        {
            return OperatingSystem.IsLinux() && File.Exists(file) ? File.ReadAllLines(file) : [];
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return []; // A sandbox may hide the mounts.
        }
    }

    private static string Unescape(string field) =>
        Octal().Replace(field, static match => $"{(char)Convert.ToInt32(match.Value[1..], 8)}");

    [GeneratedRegex(@"\\[0-7]{3}")]
    private static partial Regex Octal();

    [LibraryImport("libc", EntryPoint = "realpath", StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint RealPath(string path, [Out] byte[] resolved);
}
