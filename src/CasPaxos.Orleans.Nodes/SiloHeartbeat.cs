using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Failover;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans;

/// <summary>
/// Writes the heartbeat of an active silo more often than Orleans does, and without its long pauses after a failure,
/// but only while there is a <see cref="HeartbeatDemand"/>. Until the silo is active, it reads the heartbeats of the
/// others instead: see <see cref="KilledCluster"/>. The options of Orleans' membership stay as they are, because they
/// also decide how many votes evict a silo.
/// </summary>
internal sealed partial class SiloHeartbeat(
    IMembershipTable table,
    ISiloStatusOracle status,
    IClusterMembershipService membership,
    IOptions<ClusterMembershipOptions> options,
    ServiceMembership others,
    ProbeSettings settings,
    JobRunner jobs,
    ILogger<SiloHeartbeat> logger) : ILifecycleParticipant<ISiloLifecycle>
{
    public static readonly TimeSpan Period = EvictionRules.StoredHeartbeatPeriod;

    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(500);

    private Task _refreshing = Task.CompletedTask;
    private bool _isActive;

    /// <summary>True after a failure. Orleans evicts a stale silo with fewer votes, and retries only slowly.</summary>
    private bool _isOwed;

    private KilledCluster Killed =>
        field ??= new(table, status.SiloAddress, KilledCluster.ListensAsync, TimeProvider.System, logger)
        {
            PauseLimit = settings.RestartPatience,
            HasEndedAsync = (silo, stop) => KilledCluster.RefusesAsync(settings, silo, stop),
        };

    private HeartbeatDemand? Demand => field ??= table is CasPaxosMembershipTable own ? new(own) : null;

    public void Participate(ISiloLifecycle lifecycle)
    {
        others.StoredHeartbeatPeriod = Period; // They answer heartbeat requests as this silo does.
        var job = new BackgroundJob("heartbeat", Period, RunAsync)
        {
            StartsAtOnce = true,
            IsDue = () => status.CurrentStatus != SiloStatus.Dead,
            NextInterval = () => _isActive ? Period : LookAgain,

            // Orleans reports the failures of its own calls, which have the same cause.
            LogFailure = failure => LogFailed(failure, failure.Message),
            LogsOutages = true,
        };
        jobs.Add(lifecycle, job, ServiceLifecycleStage.AfterRuntimeGrainServices);
    }

    private async Task RunAsync(CancellationToken stop)
    {
        // A silo that is leaving still has activations, so it must not look dead.
        _isActive = status.CurrentStatus.MayRunGrains();
        var demand = Demand;
        try
        {
            if (_isActive && (_isOwed || demand is null || await demand.IsNeededAsync(stop)))
            {
                var alive = new MembershipEntry { SiloAddress = status.SiloAddress, IAmAliveTime = DateTime.UtcNow };
                _isOwed = true;
                await table.UpdateIAmAliveAsync(alive, stop);
                _isOwed = false;
            }
            else if (!_isActive && options.Value.LivenessEnabled)
            {
                await ((table as CasPaxosMembershipTable)?.RequestHeartbeatsAsync(stop) ?? Task.CompletedTask);
                await Killed.LookAsync(stop);
            }
        }
        finally
        {
            // A silo that has missed the gossip would learn of a change only with Orleans' refresh, once a minute.
            if (demand?.Version > membership.CurrentSnapshot.Version.Value && _refreshing.IsCompleted)
            {
                _refreshing = Detached.Start(() => RefreshAsync(stop));
            }
        }
    }

    private async Task RefreshAsync(CancellationToken stop) =>
        await membership.Refresh(default, stop).AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    [LoggerMessage(3012, LogLevel.Debug, "The heartbeats could not be written or read: {Reason}")]
    private partial void LogFailed(Exception failure, string reason);
}
