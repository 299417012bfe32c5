using CasPaxos.Orleans.Direct;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Follows the stored number of queues, and raises it to that of the settings when all silos have those. Until then, a
/// silo with the former setting can still restart.
/// </summary>
internal sealed partial class GrowthWatch(StreamHost host, IServiceProvider services, ILogger<GrowthWatch> logger)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan GrowingInterval = TimeSpan.FromSeconds(1);

    private readonly QueueCounts _counts = new(host.Logs, host.Provider);
    private string? _logged;
    private bool _mayGrow;

    public JobLoop Start()
    {
        var job = JobRunner.Of(services).Add(new($"queue growth ({host.Provider.Name})", GrowingInterval, LookAsync)
        {
            NextInterval = () => _mayGrow ? GrowingInterval : Interval,
            LogFailure = failure => LogFailed(failure, host.Provider.Name), // The queues report an outage.
        });
        job.Start();
        return job;
    }

    private async Task LookAsync(CancellationToken cancellationToken)
    {
        _mayGrow = host.Map.HasSettingAbove(host.Provider.Name, host.Limits.Queues);
        var counts = host.Counts = await (host.Counts is [_, ..] known
            ? _counts.ReadLaterAsync(known, cancellationToken)
            : _counts.ReadAsync(cancellationToken));
        if (counts is not [.., var stored] || host.Options.Queues == stored)
        {
            return;
        }

        if (await FindObstacleAsync(stored, cancellationToken) is { } obstacle)
        {
            if (_logged != obstacle)
            {
                LogWaiting(host.Provider.Name, stored, host.Options.Queues, _logged = obstacle);
            }

            return;
        }

        // A silo with another setting may have just joined.
        await host.Map.RefreshAsync(cancellationToken);
        if (await FindObstacleAsync(stored, cancellationToken) is null
            && await _counts.RaiseAsync(stored, host.Options.Queues, cancellationToken))
        {
            LogGrown(host.Provider.Name, stored, host.Options.Queues);
            host.Counts = [.. counts, host.Options.Queues];
        }
    }

    private async Task<string?> FindObstacleAsync(int stored, CancellationToken cancellationToken) =>
        SplitRules.FindProblem(host.Provider.Name, stored, host.Options.Queues) is { } problem ? problem
        : !host.Map.HaveAllSetting(host.Provider.Name, host.Options.Queues)
            ? "It grows when all silos have this setting."
        : await ClusterTurn.FindHolderAsync(host, cancellationToken) is { } holder && holder != host.Cluster
            ? $"It grows when this cluster has taken over from the cluster '{holder}'."
        : null;

    [LoggerMessage(2843, LogLevel.Debug, "The stream provider '{Provider}' could not check its number of queues.")]
    private partial void LogFailed(Exception failure, string provider);

    [LoggerMessage(4845, LogLevel.Information,
        "The stream provider '{Provider}' uses {Stored} queues instead of {Wanted}. {Reason}")]
    private partial void LogWaiting(string provider, int stored, int wanted, string reason);

    [LoggerMessage(4846, LogLevel.Information,
        "The stream provider '{Provider}' grows from {Before} to {After} queues.")]
    private partial void LogGrown(string provider, int before, int after);
}
