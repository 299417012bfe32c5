using System.Globalization;

namespace CasPaxos.Bench;

/// <summary>Reads how much CPU time groups of processes have used. Works only on Linux.</summary>
internal static class CpuTimes
{
    private const int TicksPerSecond = 100; // The unit of /proc/PID/stat on all platforms of .NET.

    /// <summary>Returns the CPU time of each group, in microseconds. Includes the operating system's.</summary>
    /// <param name="groups">
    /// The name of each group, and its members. A member is the id of a process, or the data folder of a PostgreSQL
    /// server. The processes of such a server are found by their working folder, which is the data folder.
    /// </param>
    public static Dictionary<string, double> Read(IReadOnlyDictionary<string, string[]> groups) => groups.ToDictionary(
        group => group.Key, group => Find(group.Value).Sum(id => Ticks($"/proc/{id}")) * 1e6 / TicksPerSecond);

    /// <summary>Returns the ids of the processes of a group.</summary>
    public static IEnumerable<string> Find(string[] members) => Directory.EnumerateDirectories("/proc")
        .Select(process => Path.GetFileName(process))
        .Where(id => char.IsAsciiDigit(id[0])
            && (members.Contains(id) || members.Contains(WorkingFolder($"/proc/{id}"))));

    private static long Ticks(string process)
    {
        // The name of the program may contain spaces, so this counts the fields after it. Fields 11 to 14 are the user
        // and system time of the process, and of its children that have ended.
        var stat = File.ReadAllText($"{process}/stat");
        return stat[(stat.LastIndexOf(')') + 2)..].Split(' ')[11..15]
            .Sum(field => long.Parse(field, CultureInfo.InvariantCulture));
    }

    private static string? WorkingFolder(string process)
    {
        try
        {
            return File.ResolveLinkTarget($"{process}/cwd", returnFinalTarget: false)?.FullName;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null; // The process has ended, or belongs to another user.
        }
    }
}
