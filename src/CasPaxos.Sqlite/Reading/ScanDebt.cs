namespace CasPaxos.Sqlite.Reading;

/// <summary>
/// How long periodic jobs must rest so that scans take a tenth of a store's disk. It is kept by the store, because the
/// jobs run on several silos. Safe for concurrent use.
/// </summary>
internal sealed class ScanDebt(TimeProvider time)
{
    private const int Parts = 10;

    /// <summary>Commands and users do not rest, and their debt must not slow the jobs down for hours.</summary>
    private static readonly TimeSpan OwedMax = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private (long Since, TimeSpan Owed) _debt = (time.GetTimestamp(), TimeSpan.Zero);

    public TimeSpan Left
    {
        get
        {
            lock (_gate)
            {
                return new(Math.Max(0, (_debt.Owed - time.GetElapsedTime(_debt.Since)).Ticks));
            }
        }
    }

    /// <summary>Runs a read that is probably not cached.</summary>
    public T Run<T>(Func<T> read)
    {
        var began = time.GetTimestamp();
        var result = read();
        Add(time.GetElapsedTime(began));
        return result;
    }

    /// <summary>Records a time in which a scan has waited for the disk, and so may have taken all of it.</summary>
    public void Add(TimeSpan waited)
    {
        lock (_gate)
        {
            _debt = (time.GetTimestamp(), new(Math.Min(OwedMax.Ticks, (Left + (Parts * waited)).Ticks)));
        }
    }
}
