using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Files;

/// <summary>
/// Tells from the durations of reads whether a store's pages come from the page cache, or from a slow disk. A wrong
/// guess costs only time. Safe for concurrent use.
/// </summary>
internal sealed class ReadLatency
{
    /// <summary>A miss outweighs so many hits. A thread that loses its core during a read is far rarer.</summary>
    private const int MissWeight = 64;

    private const int ColdScore = 4 * MissWeight;
    private const int ScoreMax = 64 * MissWeight;

    /// <summary>A smaller file never counts as cold. It is soon cached, and needs no further threads.</summary>
    private const long SmallBytes = 16 * 1024 * 1024;

    /// <summary>A cached page takes a few microseconds. Below this, to ask another thread would gain nothing.</summary>
    private static readonly TimeSpan HitMax = TimeSpan.FromMicroseconds(200);

    private volatile int _score; // A lost update does no harm.

    /// <summary>How long the current thread has waited for pages that were not cached.</summary>
    [field: ThreadStatic]
    public static TimeSpan WaitOfThread { get; private set; }

    /// <summary>True while reads often wait for the disk.</summary>
    public bool IsCold => _score > ColdScore;

    public void Add(long offset, TimeSpan took)
    {
        if (took > HitMax)
        {
            _score = Math.Min(ScoreMax, _score + (offset < SmallBytes ? 0 : MissWeight));
            WaitOfThread += took;
            StoreTelemetry.Missed(took);
        }
        else if (_score > 0)
        {
            _score--;
        }
    }
}
