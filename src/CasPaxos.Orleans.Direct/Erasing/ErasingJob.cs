using CasPaxos.Partitions;
using CasPaxos.Registers.Background;
using CasPaxos.Registers.Erasing;
using CasPaxos.Registers.Roots;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Direct;

/// <summary>
/// Collects the parts that writers have left, and then erases deleted registers. After any failure both stay, and the
/// next sweep finds them. The cluster's caretaker collects, and each team's caretaker erases.
/// </summary>
internal sealed partial class ErasingJob(RegisterHost host, ILogger logger)
{
    private static readonly TimeSpan UploadAgeMin = TimeSpan.FromSeconds(5);

    private readonly ErasingTelemetry _telemetry = ErasingTelemetry.Of(host.HostEnvironment);
    private ErasingBacklog _backlog;
    private bool _hasSwept;
    private bool _wasDenied;

    public static BackgroundJob Of(RegisterHost host)
    {
        var job = new ErasingJob(host, host.Logger);
        return new($"erasing ({host.Options.Name})", host.Options.EraseInterval, job.RunAsync)
        {
            Place = JobPlace.Caretaker(
                () => host.Caretaker.IsHere() || (host.IsOpen && host.View.Configuration.Teams.Any(host.CaresFor))),
            StandBy = job.ForgetBacklog,
            IsDue = () => host.IsOpen && host.View.CanList, // Slots in grain storage cannot list deleted registers.
            LogFailure = static _ => { }, // Each of the two sweeps logs its own event.
        };
    }

    /// <summary>A former caretaker must not go on reporting a backlog that another one has erased.</summary>
    private void ForgetBacklog()
    {
        if (_hasSwept)
        {
            (_backlog, _hasSwept) = (default, false);
            host.Registers.Client.Sweeper.Forget();
            _telemetry.Record(host.Options.Name, _backlog);
        }
    }

    private async Task RunAsync(CancellationToken stop)
    {
        try
        {
            await (host.Caretaker.IsHere() ? CollectAsync(stop) : Task.CompletedTask);
        }
        catch (Exception failure) when (!stop.IsCancellationRequested)
        {
            LogCollectionFailed(failure);
            throw;
        }
        finally
        {
            await EraseAsync(stop);
        }
    }

    private async Task CollectAsync(CancellationToken stop)
    {
        var age = TimeSpan.FromTicks(
            Math.Clamp(host.Options.TombstoneAge.Ticks, UploadAgeMin.Ticks, PartCollector.UploadAgeDefault.Ticks));
        var users = new UsersFirst(host.Registers.Client.Background) { AlwaysRests = true };
        var counts = await PartStore.Of(host.Registers).Collector
            .SweepAsync(host.Options.ErasePrefix, age, stop, worked => users.RestAfterScanAsync(worked, stop));
        if (counts.Rest is { } reason)
        {
            LogRests(reason);
        }
        else if (counts != default)
        {
            LogCollected(counts.Deleted, counts.Cancelled, counts.Waiting, counts.Skipped);
        }
    }

    private async Task EraseAsync(CancellationToken stop)
    {
        try
        {
            _hasSwept = true;
            var counts = await host.Registers.Client.Sweeper.EraseDeletedAsync(
                host.Options.ErasePrefix,
                host.Options.TombstoneAge,
                Sweeper.PatienceFor(host.Options.EraseInterval),
                host.CaresFor,
                stop);
            LogErased(counts.Erased, counts.TooYoung, counts.Incomplete, counts.Promises, counts.Repaired);
            if (counts.Denied is { } reason && !_wasDenied)
            {
                LogDenied(reason);
            }

            _wasDenied = counts.Denied is not null;
            CheckBacklog();
        }
        catch (Exception failure) when (!stop.IsCancellationRequested)
        {
            LogErasureFailed(failure);
            throw;
        }
    }

    /// <summary>A job that keeps failing shows in the status and in the health.</summary>
    private void CheckBacklog()
    {
        var before = _backlog;
        _backlog = host.Registers.Client.Sweeper.Backlog;
        _telemetry.Record(host.Options.Name, _backlog);
        if (_backlog.HasGrownSince(before) && !_wasDenied)
        {
            throw new InvalidOperationException(
                $"Erasing falls behind: {_backlog.Overdue:N0} of {_backlog.Tombstones:N0} deleted registers are " +
                "overdue. Check that all replicas answer. If they do, lower EraseInterval or TombstoneAge.");
        }
    }

    [LoggerMessage(1001, LogLevel.Information,
        "Erased {Erased} deleted registers; {TooYoung} were deleted too recently, {Incomplete} wait for an acceptor. " +
        "Erased {Promises} rows that held only a promise. Updated {Repaired} registers at outdated acceptors.")]
    private partial void LogErased(long erased, long tooYoung, long incomplete, long promises, long repaired);

    [LoggerMessage(1004, LogLevel.Warning, "Deleted registers are not erased. {Reason} This is logged only once.")]
    private partial void LogDenied(string reason);

    [LoggerMessage(
        1002, LogLevel.Warning, "The background scan for deleted registers failed. The next scan tries again.")]
    private partial void LogErasureFailed(Exception failure);

    [LoggerMessage(1800, LogLevel.Information,
        "Deleted {Deleted} unused parts of large values and logs. Ended {Cancelled} abandoned uploads; {Waiting} may " +
        "still be in flight. {Skipped} parts wait for the next scan.")]
    private partial void LogCollected(long deleted, long cancelled, long waiting, long skipped);

    [LoggerMessage(1801, LogLevel.Warning,
        "Unused parts of large values and logs are kept, because of: {Reason}. When the data is recovered, run " +
        "'caspaxos parts resume'.")]
    private partial void LogRests(string reason);

    [LoggerMessage(1802, LogLevel.Warning, "The background scan for unused parts failed. The next scan tries again.")]
    private partial void LogCollectionFailed(Exception failure);
}
