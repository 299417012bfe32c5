namespace CasPaxos.Logs;

/// <summary>The log has another writer, or was deleted, imported or restored. Nothing was changed.</summary>
public sealed class LogConflictException : LogException
{
    internal LogConflictException(string logName, string conflict)
        : base(logName, $"{conflict}. Nothing was changed.")
    {
    }
}
