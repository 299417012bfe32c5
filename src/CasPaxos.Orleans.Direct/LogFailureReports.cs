using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Direct;

/// <summary>Logs that the background work of logs has failed. Without a quorum it fails for all logs at once.</summary>
internal sealed partial class LogFailureReports(ILogger logger, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private long? _reportedAt;
    private int _count;

    /// <summary>Logs at most one failure in a minute, with the number of those since the last one.</summary>
    public void Report(string log, Exception failure)
    {
        lock (_gate)
        {
            _count++;
            if (_reportedAt is not { } last || time.GetElapsedTime(last) >= Interval)
            {
                LogFailed(_count, log, failure.Message);
                (_reportedAt, _count) = (time.GetTimestamp(), 0);
            }
        }
    }

    [LoggerMessage(4820, LogLevel.Warning,
        "Background work on logs has failed {Count} times, last on '{Log}'. No entry is lost, and the work is " +
        "repeated later. {Problem}")]
    private partial void LogFailed(int count, string log, string problem);
}
