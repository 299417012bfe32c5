using CasPaxos.Orleans.Health;

namespace CasPaxos.Orleans.Backups;

/// <summary>A scheduled backup that a silo is writing. Each renewal changes the ETag of the record.</summary>
internal sealed record RunningBackup(Guid Id, string Silo);

/// <summary>A scheduled backup that has all registers, and was read again without a fault.</summary>
internal sealed record GoodBackup(DateTimeOffset At, string Silo, string File, bool OneMoment);

/// <summary>
/// The value of the register with which silos agree on who makes the next backup. If two ever make one, they only waste
/// work.
/// </summary>
/// <param name="Since">When the first backup began.</param>
internal sealed record BackupRecord(DateTimeOffset Since)
{
    private static readonly TimeSpan SilenceMin = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Retry = TimeSpan.FromMinutes(1);

    public RunningBackup? Running { get; init; }

    public GoodBackup? Good { get; init; }

    /// <summary>When the last backup began that has left a file, even one that lacks registers.</summary>
    public DateTimeOffset? Written { get; init; }

    /// <summary>The silo of the last attempt, if that gave no good backup.</summary>
    public string? FailedOn { get; init; }

    /// <summary>How often a silo reads the record, and renews it while it writes a backup.</summary>
    public static TimeSpan LookInterval(TimeSpan interval) =>
        TimeSpan.FromSeconds(Math.Clamp(interval.TotalSeconds / 10, 0.2, 10));

    /// <summary>
    /// True if the last backup is dated in the future, and the record has stood for long enough to compare the clocks.
    /// </summary>
    public bool IsMisdated(DateTimeOffset now, TimeSpan unchanged) =>
        unchanged >= Retry && ClockHealth.IsInFuture(Written, now);

    /// <summary>Says whether a silo should begin a backup.</summary>
    /// <param name="silo">The silo.</param>
    /// <param name="interval">The time between two backups.</param>
    /// <param name="now">The silo's clock.</param>
    /// <param name="unchanged">
    /// For how long the silo has seen this record. So a wrong clock of another silo cannot stop the backups.
    /// </param>
    public bool IsDue(string silo, TimeSpan interval, DateTimeOffset now, TimeSpan unchanged)
    {
        var look = LookInterval(interval);
        var silence = Running is not null ? Longer(4 * look, SilenceMin)
            : FailedOn is null ? TimeSpan.Zero
            : (interval < Retry ? interval : Retry) * (FailedOn == silo ? 2 : 1); // Another folder may work.

        // The same silo goes first as last time, so that the files stay together if each silo has its own folder.
        var courtesy = Good is null || Good.Silo == silo ? TimeSpan.Zero : 2 * look;
        return unchanged >= silence && (Written is not { } at || Longer(now - at, unchanged) >= interval + courtesy);

        static TimeSpan Longer(TimeSpan one, TimeSpan other) => one > other ? one : other;
    }
}
