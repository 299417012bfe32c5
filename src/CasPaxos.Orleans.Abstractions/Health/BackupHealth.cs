namespace CasPaxos.Orleans.Health;

/// <summary>The state of the scheduled backups of a cluster, or of its continuous backup.</summary>
/// <param name="LastGood">When the last good backup began; null if there is none yet.</param>
/// <param name="Age">The time since then; without one, the time since the first attempt.</param>
/// <param name="OneMoment">True if that backup shows one moment.</param>
/// <param name="IsOverdue">True if it is older than two intervals and a minute.</param>
public sealed record BackupHealth(DateTimeOffset? LastGood, TimeSpan Age, bool OneMoment, bool IsOverdue)
{
    /// <summary>The name of the entry in the data of the health check.</summary>
    internal const string Name = "backup";

    /// <summary>The same for the continuous backup.</summary>
    internal const string ContinuousName = "continuous-backup";

    /// <summary>True for the continuous backup. <see cref="LastGood"/> is then its newest restore point.</summary>
    public bool IsContinuous { get; init; }

    /// <summary>The oldest moment that the continuous backup can restore; otherwise null.</summary>
    public DateTimeOffset? Oldest { get; init; }

    /// <summary>True if the last attempt gave no good backup.</summary>
    public bool LastAttemptFailed { get; init; }

    /// <summary>
    /// True if a clock is or was wrong, so that the backup is dated in the future. <see cref="Age"/> is then only the
    /// time for which this silo has known of it.
    /// </summary>
    public bool IsInFuture { get; init; }

    /// <summary>
    /// True if the last moment that the continuous backup has written needs a missing, damaged or unreadable file.
    /// </summary>
    public bool IsBroken { get; init; }

    /// <summary>How many files of the continuous backup have failed their verification; null for none.</summary>
    public int? DamagedFiles { get; init; }

    /// <summary>How many expired files the storage refuses to delete; null for none.</summary>
    public int? UndeletedFiles { get; init; }

    /// <summary>The newest moment whose files were all read back from the storage; null for none.</summary>
    internal DateTimeOffset? Verified { get; init; }

    internal bool NeedsAttention => Degrades || LastAttemptFailed || DamagedFiles > 0 || UndeletedFiles > 0;

    internal bool Degrades => IsOverdue || IsInFuture || IsBroken || IsTorn || (IsContinuous && LastAttemptFailed);

    private bool IsTorn => LastGood is not null && !OneMoment;

    /// <summary>Describes the state. The text names no places.</summary>
    public override string ToString() =>
        (IsContinuous, LastGood) switch
        {
            (true, { } at) => $"The newest restore point is {Age:c} old, {at:u}. The oldest is {Oldest:u}.",
            (true, null) => $"The continuous backup has no restore point yet, after {Age:c}.",
            (_, { } at) => $"The last good backup is {Age:c} old, from {at:u}.",
            _ => $"There is no good backup yet, after {Age:c}.",
        }
        + (IsTorn ? " It is a non-atomic export, not a consistent snapshot; log event 2784 says why." : "")
        + (IsInFuture ? " Its date is in the future, so it may be older. Check the clocks." : "")
        + (IsBroken ? " The latest files of the backup cannot be restored; log event 2788 says why." : "")
        + (DamagedFiles > 0 ? $" Damaged files: {DamagedFiles}. 'caspaxos backups' shows what is left." : "")
        + (UndeletedFiles > 0 ? $" Expired files that cannot be deleted: {UndeletedFiles}; see log event 2788." : "")
        + (IsOverdue ? " The next one is overdue." : "")
        + (LastAttemptFailed ? $" The last attempt failed; log event {(IsContinuous ? 2787 : 2783)} says why." : "");
}
