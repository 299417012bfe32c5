using CasPaxos.Registers.Copies;

namespace CasPaxos.Registers.Erasing;

/// <summary>
/// Lets users go first: a sweep erases few registers at once, and rests after each batch. It does so only for a limited
/// time, because deletions could outrun it, and because the other work of the sweeps waits for its end.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="period">For how long after its start the sweep rests; 0 for a sweep at full speed.</param>
internal sealed class SweepRests(TimeProvider time, TimeSpan period)
{
    /// <summary>The longest period in the background. It is enough for several 100,000 tombstones.</summary>
    public static readonly TimeSpan Background = TimeSpan.FromMinutes(20);

    /// <summary>A user's request may wait behind a whole batch.</summary>
    private const int SmallBatch = 32;

    private readonly long _began = time.GetTimestamp();

    private bool Yields => time.GetElapsedTime(_began) < period;

    /// <summary>Returns the period of regular sweeps. Whoever wants them often must not get long ones.</summary>
    public static TimeSpan For(TimeSpan interval) => interval < Background / 2 ? 2 * interval : Background;

    /// <summary>Returns the size of the next batch.</summary>
    public int Limit(int batch) => Yields ? Math.Min(batch, SmallBatch) : batch;

    /// <summary>Returns how long to rest after a batch that has taken so long.</summary>
    public TimeSpan After(TimeSpan worked) => Yields ? UsersFirst.RestAfter(worked) : TimeSpan.Zero;
}
