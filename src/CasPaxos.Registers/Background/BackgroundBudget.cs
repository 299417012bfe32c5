namespace CasPaxos.Registers.Background;

/// <summary>
/// The time that all background work of a client shares. Each batch is paid for with a rest, and the rests follow each
/// other. So several jobs together take no more from the users than one, and each gets its turn.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="findScanDebt">Returns the greatest <see cref="Acceptors.IDiskAcceptor.ScanDebt"/>.</param>
internal sealed class BackgroundBudget(TimeProvider time, Func<TimeSpan>? findScanDebt = null)
{
    /// <summary>A busier machine needs longer for a batch, and so gets longer rests.</summary>
    private const int RestFactor = 4;

    /// <summary>So a job with cheap pages never waits long for the debts of others.</summary>
    private const int DiskRestFactorMax = 50;

    /// <summary>A batch that has waited for a silent node must not stop all jobs for long.</summary>
    private static readonly TimeSpan RestMax = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private (long Since, TimeSpan Owed) _debt = (time.GetTimestamp(), TimeSpan.Zero);

    public TimeProvider Time => time;

    /// <summary>Returns how long a job must wait after a page, for the sake of the disks.</summary>
    public TimeSpan FindDiskRest(TimeSpan worked, int factorMax = DiskRestFactorMax) =>
        new(Math.Min(findScanDebt?.Invoke().Ticks ?? 0, factorMax * worked.Ticks));

    /// <summary>Records a batch that has just ended, and returns how long its job must wait.</summary>
    public TimeSpan Charge(TimeSpan worked)
    {
        var rest = RestFactor * worked < RestMax ? RestFactor * worked : RestMax;
        lock (_gate)
        {
            var now = time.GetTimestamp();
            var left = _debt.Owed - time.GetElapsedTime(_debt.Since, now);

            // A batch that ran during another one's rest has taken that time from the users.
            _debt = (now, left > TimeSpan.Zero ? left + (rest / RestFactor) + rest : rest);
            return _debt.Owed;
        }
    }
}
