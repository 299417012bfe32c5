using System.Globalization;

namespace CasPaxos.Client;

/// <summary>
/// Ends all descendants of this process, on Linux. It must adopt orphans. Then it has a child for as long as it has any
/// descendant, also one in another process group or session.
/// </summary>
internal static class Descendants
{
    private const int PauseMillisecondsMax = 200;

    /// <summary>Waits until none is left, and returns false if the time has ended first.</summary>
    public static bool TryOutlast(TimeSpan time)
    {
        for (var end = Environment.TickCount64 + time.TotalMilliseconds; AreLeft(); Thread.Sleep(5))
        {
            if (Environment.TickCount64 >= end)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Sends SIGTERM if there is time for it, and then SIGKILL. Returns when none is left.</summary>
    public static void End(TimeSpan grace)
    {
        if (grace > TimeSpan.Zero && AreLeft())
        {
            Signal(Linux.SigTerm, Linux.SigCont); // A stopped process would not see the first one.
            TryOutlast(grace);
        }

        // A process may fork at the last moment. And one that runs as another user ends only by itself.
        for (var pause = 1; AreLeft(); pause = Math.Min(2 * pause, PauseMillisecondsMax))
        {
            Signal(Linux.SigKill);
            Thread.Sleep(pause);
        }
    }

    private static bool AreLeft()
    {
        int id;
        while ((id = Linux.Reap(id: -1, waits: false).Id) > 0)
        {
        }

        return id == 0;
    }

    /// <summary>Parents come first, so that a shell does not go on to its next command.</summary>
    private static void Signal(params int[] signals)
    {
        var children = Directory.EnumerateDirectories("/proc").Select(Path.GetFileName)
            .Where(static name => name!.All(char.IsAsciiDigit)).ToLookup(FindParent);
        List<string?> found = [.. children[$"{Environment.ProcessId}"]];
        for (var i = 0; i < found.Count; i++)
        {
            var id = int.Parse(found[i]!, CultureInfo.InvariantCulture);
            Array.ForEach(signals, signal => _ = Linux.Kill(id, signal));
            found.AddRange(children[found[i]]);
        }
    }

    private static string? FindParent(string? id)
    {
        try
        {
            return File.ReadAllText($"/proc/{id}/stat").Split(") ")[^1].Split(' ').ElementAtOrDefault(1);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
