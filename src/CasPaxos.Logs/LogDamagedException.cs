namespace CasPaxos.Logs;

/// <summary>A register of the log is missing or corrupt, or has a newer format.</summary>
public sealed class LogDamagedException : LogException
{
    internal LogDamagedException(string logName, string problem, Exception? cause = null)
        : base(logName, $"cannot be used: {problem}", cause)
    {
    }
}
