using CasPaxos.Orleans.Direct;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.DurableJobs;

namespace CasPaxos.Orleans.Jobs;

/// <summary>
/// Watches the other clusters of this service while the silo runs jobs, and makes Orleans take their shards when they
/// have ended, or when a restore has brought them.
/// </summary>
internal sealed partial class OtherClusters(
    ClusterPulse pulse, RestoreWatch restores, IServiceProvider services, ILogger logger) : IDisposable
{
    private static readonly TimeSpan FarewellMax = TimeSpan.FromSeconds(5);

    private JobLoop? _job;
    private int _isSearchDue;

    public ClusterPulse Pulse => pulse;

    /// <summary>Makes Orleans search for shards again within a period.</summary>
    public void SearchAgain() => Volatile.Write(ref _isSearchDue, 1);

    /// <summary>Orleans runs jobs at a later stage, and has released its shards when this one stops.</summary>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(OtherClusters), ServiceLifecycleStage.GrainDeactivation, StartAsync, StopAsync);

    public void Dispose() => _job?.Cancel();

    private Task StartAsync(CancellationToken cancellationToken)
    {
        if (services.GetService<ILocalDurableJobManager>() is { } jobs)
        {
            var search = ShardSearch.Of(jobs);
            if (search is null)
            {
                LogCannotSearch();
            }

            _job = JobRunner.Of(services).Add(new("other clusters", ClusterPulse.Period, stop => RunAsync(search, stop))
            {
                StartsAtOnce = true,

                // The calls of durable jobs report failures that have the same cause.
                LogFailure = failure => LogFailed(failure, failure.Message),
                LogsOutages = true,
            });
            _job.Start();
        }

        return Task.CompletedTask;
    }

    private async Task StopAsync(CancellationToken cancellationToken)
    {
        if (_job is not null)
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            limit.CancelAfter(FarewellMax);
            await LeaveAsync(_job, limit.Token).WaitAsync(limit.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // After a failure, the silence has to do.
        }
    }

    private async Task LeaveAsync(JobLoop job, CancellationToken cancellationToken)
    {
        await job.StopAsync(CancellationToken.None);
        var self = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        var silos = services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values;
        if (!silos.Any(silo => silo.Status == SiloStatus.Active && !silo.SiloAddress.Equals(self)))
        {
            await pulse.EndAsync(cancellationToken);
        }
    }

    private async Task RunAsync(ShardSearch? search, CancellationToken stop)
    {
        foreach (var cluster in await pulse.LookAsync(stop))
        {
            LogEnded(cluster);
            SearchAgain();
        }

        if (await restores.HasEndedAsync(stop))
        {
            SearchAgain();
        }

        if (Interlocked.Exchange(ref _isSearchDue, 0) == 1)
        {
            search?.Request();
        }
    }

    [LoggerMessage(
        4875, LogLevel.Information, "The cluster '{ClusterId}' has stopped or is silent. This one takes its jobs.")]
    private partial void LogEnded(string clusterId);

    [LoggerMessage(4876, LogLevel.Debug, "The other clusters of this service could not be watched: {Reason}")]
    private partial void LogFailed(Exception failure, string reason);

    [LoggerMessage(
        4877,
        LogLevel.Warning,
        "This version of Orleans cannot be asked to search for jobs. The jobs of a cluster that has ended may wait " +
        "for DurableJobsOptions.ShardCheckInterval. Lower this setting.")]
    private partial void LogCannotSearch();
}
