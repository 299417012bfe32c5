using System.Globalization;

namespace CasPaxos.Orleans.Backups;

/// <summary>
/// Orders backups by their age. One that is dated after the latest comes from a wrong clock, and by its name it would
/// outlast all that follow it. So its modification time is set to just before the latest, and counts from then on.
/// </summary>
internal static class BackupOrder
{
    private const int TimeLength = 16;

    /// <summary>Returns the files, the newest first.</summary>
    /// <param name="paths">The backups.</param>
    /// <param name="latest">The one that was just written.</param>
    /// <param name="timeAt">Where the time begins in the name of a file.</param>
    public static List<string> NewestFirst(IEnumerable<string> paths, string latest, int timeAt) =>
    [
        .. paths.OrderByDescending(path => path == latest ? DateTime.MaxValue : TimeOf(path, latest, timeAt))
            .ThenByDescending(static path => path, StringComparer.Ordinal),
    ];

    private static DateTime TimeOf(string path, string latest, int timeAt)
    {
        var (named, modified) = (NamedTime(path, timeAt), File.GetLastWriteTimeUtc(path));
        var (time, limit) = (named < modified ? named : modified, NamedTime(latest, timeAt).AddSeconds(-1));
        if (time <= limit)
        {
            return time;
        }

        try
        {
            File.SetLastWriteTimeUtc(path, limit);
            return limit;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return DateTime.MinValue; // It belongs to another user. Unless it goes first, it stays until its date.
        }
    }

    private static DateTime NamedTime(string path, int timeAt) => DateTime.TryParseExact(
        Path.GetFileName(path).AsSpan(timeAt, TimeLength),
        "yyyyMMdd'T'HHmmss'Z'",
        CultureInfo.InvariantCulture,
        DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal,
        out var time) ? time : DateTime.MaxValue;
}
