namespace CasPaxos.Sqlite.Files;

/// <summary>
/// Divides a background checkpoint into short syncs. A network disk needs a second for a few thousand scattered pages,
/// and every commit would wait behind them. Only the thread of the checkpoint changes it.
/// </summary>
internal sealed class CheckpointPace
{
    /// <summary>Enough requests at once that the checkpoint keeps up beside the store's readers.</summary>
    public const int PagesMin = 32;

    private const int PagesMax = 4096;

    private static readonly TimeSpan SyncTime = TimeSpan.FromMilliseconds(10);

    private volatile int _pages = 4 * PagesMin;
    private long _written;
    private long _synced;

    /// <summary>The database as the background checkpoint has opened it.</summary>
    public nint File { get; set; }

    /// <summary>How many pages all background checkpoints have written.</summary>
    public long Written => Volatile.Read(ref _written);

    public bool HasUnsynced => _written > _synced;

    /// <summary>True if the disk takes only the smallest portions in time.</summary>
    public bool IsSlow => _pages <= 2 * PagesMin;

    /// <summary>Counts a page, and returns true if a sync is due.</summary>
    public bool Add() => Interlocked.Increment(ref _written) - _synced >= _pages;

    public void Synced(TimeSpan took)
    {
        // A portion that was learned from adjacent pages, or on a faster disk, may be larger than a whole checkpoint.
        var pages = Math.Min(_pages, _written - _synced);
        if (pages == _pages || (pages >= 4 * PagesMin && took > 10 * SyncTime))
        {
            _pages = Math.Clamp((int)(pages * Math.Min(2, SyncTime / took)), PagesMin, PagesMax);
        }

        _synced = _written;
    }
}
