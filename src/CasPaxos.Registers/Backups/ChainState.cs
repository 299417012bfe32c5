using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers.Backups;

/// <summary>How a continuous backup is written.</summary>
/// <param name="Interval">The time between two increments.</param>
/// <param name="FullInterval">The time between two bases, if the members have no journals.</param>
/// <param name="Kept">How far back a restore must reach.</param>
/// <param name="Rate">The registers that a base reads in a second.</param>
/// <param name="NewLogs">Returns what checks the logs of one base; it may return null.</param>
internal sealed record ChainSettings(
    TimeSpan Interval, TimeSpan FullInterval, TimeSpan Kept, int Rate, Func<ILogSurvey?> NewLogs)
{
    /// <summary>The rate of work that reads only the storage, and not the cluster.</summary>
    public int ReadRate => (int)Math.Min(int.MaxValue, 2L * Rate);
}

/// <summary>What one writer of a continuous backup hands over to the next.</summary>
internal sealed record ChainState
{
    public ChainHead? Head { get; init; }

    /// <summary>The id of the key with which the head's chain began; null for none.</summary>
    public string? KeyId { get; init; }

    /// <summary>When the last base was read from the cluster. A merged one keeps all mistakes of its chain.</summary>
    public DateTimeOffset? BaseAt { get; init; }

    /// <summary>The first and the last moment whose whole chain a listing has shown (rule 48).</summary>
    public DateTimeOffset? Oldest { get; init; }

    /// <inheritdoc cref="Oldest"/>
    public DateTimeOffset? Newest { get; init; }

    /// <summary>True if the members have no journals, so that there are only bases.</summary>
    public bool OnlyBases { get; init; }

    /// <summary>The newest moment all of whose files were read back from the storage.</summary>
    public DateTimeOffset? Verified { get; init; }

    /// <summary>The name of the file after which the repeated verification continues.</summary>
    public string? RotatedTo { get; init; }

    /// <summary>True if the last moment that was written needs a missing, damaged or unreadable file.</summary>
    public bool IsBroken { get; init; }

    public int DamagedFiles { get; init; }

    /// <summary>The files whose time is over, but which the storage refuses to delete.</summary>
    public int UndeletedFiles { get; init; }

    /// <summary>For how long the files hold a value after its deletion; null in a record of release 0.4.</summary>
    public TimeSpan? Retention { get; init; }
}
