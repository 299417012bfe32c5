using CasPaxos.Registers;

namespace CasPaxos.Logs;

/// <summary>A call of a log has failed. The derived type says what is known about its effect.</summary>
public abstract class LogException : Exception
{
    private protected LogException(string logName, string problem, Exception? cause = null)
        : base($"Log '{logName}' {problem}", cause) => LogName = logName;

    /// <summary>The name of the log.</summary>
    public string LogName
    {
        get => ExceptionData.Get<string>(this) ?? "";
        private init => ExceptionData.Set(this, value);
    }
}
