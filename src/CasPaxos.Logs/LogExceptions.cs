namespace CasPaxos.Logs;

/// <summary>A call of a log has failed. The derived type says what is known about its effect.</summary>
public abstract class LogException : Exception
{
    private protected LogException(string logName, string problem, Exception? cause = null)
        : base($"Log '{logName}' {problem}", cause) => LogName = logName;

    /// <summary>The name of the log.</summary>
    public string LogName { get; }
}

/// <summary>The log has another writer, or was deleted or restored. Nothing was changed.</summary>
public sealed class LogConflictException : LogException
{
    internal LogConflictException(string logName, string conflict)
        : base(logName, $"{conflict}. Nothing was changed.")
    {
    }
}

/// <summary>The entries or the snapshot that a reader wants are no longer retained.</summary>
public sealed class LogTrimmedException : LogException
{
    internal LogTrimmedException(string logName, string what, long first)
        : base(logName, $"no longer has {what}. Read its current snapshot, or its entries from index {first}.") =>
        First = first;

    /// <summary>The first index that the log had then.</summary>
    public long First { get; }
}

/// <summary>The log could not be read or changed in time. Nothing was changed, and nothing will be.</summary>
public sealed class LogUnavailableException : LogException
{
    internal LogUnavailableException(string logName, string reason, Exception? cause = null)
        : base(logName, $"is unavailable, and nothing was changed: {reason}", cause)
    {
    }
}

/// <summary>
/// A change may be applied, now, later or never. Append the same <see cref="LogBatch"/> again to find out.
/// </summary>
public sealed class LogOutcomeUnknownException : LogException
{
    internal LogOutcomeUnknownException(string logName, string reason, bool isPermanent)
        : base(logName, $"may or may not have been changed: {reason} " + (isPermanent
            ? "A retry cannot find out. Read the log before you continue."
            : "Repeat the call. The same batch is never appended twice.")) => IsPermanent = isPermanent;

    /// <summary>True if the log no longer shows whether the change was applied. It cannot be applied later.</summary>
    public bool IsPermanent { get; }
}

/// <summary>A register of the log is missing or corrupt, or has a newer format.</summary>
public sealed class LogDamagedException : LogException
{
    internal LogDamagedException(string logName, string problem, Exception? cause = null)
        : base(logName, $"cannot be used: {problem}", cause)
    {
    }
}
