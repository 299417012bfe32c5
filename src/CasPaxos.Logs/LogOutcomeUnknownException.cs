using CasPaxos.Registers;

namespace CasPaxos.Logs;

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
    public bool IsPermanent
    {
        get => ExceptionData.Get<bool>(this);
        private init => ExceptionData.Set(this, value);
    }
}
