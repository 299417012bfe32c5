using CasPaxos.Registers.Roots;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Direct;

/// <summary>Collects the parts that writers have left, and logs the result.</summary>
internal sealed partial class LoggedCollection(RegisterHostOptions options, ILogger logger)
{
    private static readonly TimeSpan UploadAgeMin = TimeSpan.FromSeconds(5);

    /// <summary>Runs one sweep. Never throws.</summary>
    public async Task RunAsync(HostedRegisters registers, CancellationToken stop)
    {
        var age = TimeSpan.FromTicks(
            Math.Clamp(options.TombstoneAge.Ticks, UploadAgeMin.Ticks, PartCollector.UploadAgeDefault.Ticks));
        try
        {
            var counts = await PartStore.Of(registers).Collector.SweepAsync(options.ErasePrefix, age, stop);
            if (counts.Rest is { } reason)
            {
                LogRests(reason);
            }
            else if (counts != default)
            {
                LogCollected(counts.Deleted, counts.Cancelled, counts.Waiting, counts.Skipped);
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The silo is stopping.
        }
#pragma warning disable CA1031 // Whatever the exception, the next sweep must run.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            LogFailed(failure);
        }
    }

    [LoggerMessage(1800, LogLevel.Information,
        "Deleted {Deleted} unused parts of large values and logs. Ended {Cancelled} abandoned uploads; {Waiting} may " +
        "still be in flight. {Skipped} parts wait for the next sweep.")]
    private partial void LogCollected(long deleted, long cancelled, long waiting, long skipped);

    [LoggerMessage(1801, LogLevel.Warning,
        "Unused parts of large values and logs are kept, because of: {Reason}. When the data is recovered, run " +
        "'caspaxos parts resume'.")]
    private partial void LogRests(string reason);

    [LoggerMessage(1802, LogLevel.Warning, "The sweep for unused parts failed. The next sweep tries again.")]
    private partial void LogFailed(Exception failure);
}
