using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace CasPaxos.Client;

/// <summary>Finds and kills descendants by their parents, on macOS. One whose parent has ended is not found.</summary>
internal static class ProcessTree
{
    /// <summary>Returns a process and its descendants, parents first.</summary>
    public static List<int> Find(int root)
    {
        List<int> found = [root];
        var children = ListAll().ToLookup(static row => row[1], static row => row[0]);
        for (var i = 0; i < found.Count; i++)
        {
            found.AddRange(children[found[i]]);
        }

        return found;
    }

    /// <summary>Kills those of these processes that still run, with their descendants.</summary>
    public static void Kill(IEnumerable<int> ids)
    {
        foreach (var id in ids)
        {
            try
            {
                using var process = Process.GetProcessById(id);
                process.Kill(entireProcessTree: true);
            }
            catch (Exception failure) when (
                failure is ArgumentException or InvalidOperationException or AggregateException or Win32Exception)
            {
                // It has ended, or runs as another user.
            }
        }
    }

    private static List<int[]> ListAll()
    {
        try
        {
            var ps = Process.RunAndCaptureText("/bin/ps", ["-A", "-o", "pid=", "-o", "ppid="]);
            return [.. ps.StandardOutput.Split((char[])[' ', '\n'], StringSplitOptions.RemoveEmptyEntries)
                .Select(static number => int.Parse(number, CultureInfo.InvariantCulture)).Chunk(2)];
        }
        catch (Win32Exception)
        {
            return []; // Kill still finds the descendants of a process that is alive.
        }
    }
}
