using CasPaxos.Registers;

namespace CasPaxos.Logs;

/// <summary>The entries or the snapshot that a reader wants are no longer retained.</summary>
public sealed class LogTrimmedException : LogException
{
    internal LogTrimmedException(string logName, string what, long first)
        : base(logName, $"no longer has {what}. Read its current snapshot, or its entries from index {first}.") =>
        First = first;

    /// <summary>The first index that the log had then.</summary>
    public long First
    {
        get => ExceptionData.Get<long>(this);
        private init => ExceptionData.Set(this, value);
    }
}
