using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Reading;

/// <summary>The recent waits of requests for uncached rows, which show an overload. Safe for concurrent use.</summary>
internal sealed class ReadWaits(TimeProvider time)
{
    /// <summary>About so many waits make the mean, so one large batch is no overload.</summary>
    private const int Count = 128;

    private static readonly TimeSpan AgeMax = TimeSpan.FromSeconds(10);

    private long _ticks; // A lost update does no harm.
    private long _addedAt;

    /// <summary>Zero if no request has waited lately.</summary>
    public TimeSpan Mean =>
        new(time.GetElapsedTime(Volatile.Read(ref _addedAt)) < AgeMax ? Volatile.Read(ref _ticks) : 0);

    public void Add(TimeSpan wait)
    {
        var before = Mean;
        Volatile.Write(ref _ticks, (before + ((wait - before) / Count)).Ticks);
        Volatile.Write(ref _addedAt, time.GetTimestamp());
        StoreTelemetry.Waited(wait);
    }
}
