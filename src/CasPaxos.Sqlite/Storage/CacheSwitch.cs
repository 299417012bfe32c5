using System.Diagnostics;
using CasPaxos.Sqlite.Files;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// Gives the memory for pages to the writer's own cache, or in a cold store mostly to the <see cref="PageCache"/> that
/// it shares with the readers. Only the writer uses it.
/// </summary>
internal sealed class CacheSwitch(CheckedFiles files, Connection writer, long bytes)
{
    /// <summary>The writer of a cold store keeps one of so many parts.</summary>
    private const int Parts = 8;

    /// <summary>A store that turns cold again and again must not lose its pages each time.</summary>
    private static readonly TimeSpan WarmMin = TimeSpan.FromSeconds(30);

    private long _coldAt;

    public static PageCache NewShared(long bytes) =>
        new((int)Math.Clamp((bytes - (bytes / Parts)) / LogFormat.PageBytes, 1, int.MaxValue));

    /// <exception cref="StoreException">The store cannot be read.</exception>
    public void Update(bool isCold)
    {
        _coldAt = isCold ? Stopwatch.GetTimestamp() : _coldAt;
        if (isCold != files.FillsCache && (isCold || Stopwatch.GetElapsedTime(_coldAt) > WarmMin))
        {
            writer.LimitCache(isCold ? bytes / Parts : bytes);
            files.FillsCache = isCold;
            files.Cache.RemoveFrom(0);
        }
    }
}
