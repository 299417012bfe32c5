using CasPaxos.Orleans.Service;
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
    SiloVersions versions,
    IClusterMembershipService membership,
    IOptions<ClusterMembershipOptions> options,
    ServiceMembership others,
    ILogger<SiloHeartbeat> logger) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>Silos of 5e1264c regard a silo as stale after three such periods without a heartbeat.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(500);

    private readonly CancellationTokenSource _end = new(); // Needs no disposal, because it has no timer.
    private Task _running = Task.CompletedTask;
    private Task _refreshing = Task.CompletedTask;

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(SiloHeartbeat),
        ServiceLifecycleStage.AfterRuntimeGrainServices,
        _ =>
        {
            others.HeartbeatPeriod = Period; // They answer roll calls as this silo does.
            _running = Task.Run(RunAsync, CancellationToken.None);
            return Task.CompletedTask;
        },
        async cancellationToken =>
        {
            await _end.CancelAsync();
            await _running.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        });

    public void Dispose() => _end.Cancel();

    private async Task RunAsync()
    {
        var self = status.SiloAddress;
        var killed = new KilledCluster(table, self, KilledCluster.ListensAsync, TimeProvider.System, logger);
        var own = table as CasPaxosMembershipTable;
        var demand = own is null ? null : new HeartbeatDemand(own, versions.CallsRoll);
        var isOwed = false; // After a failure. Orleans evicts a stale silo with fewer votes, and retries only slowly.
        while (!_end.IsCancellationRequested && status.CurrentStatus != SiloStatus.Dead)
        {
            // A silo that is leaving still has activations, so it must not look dead.
            var isActive = status.CurrentStatus.MayRunGrains();
            try
            {
                if (isActive && (isOwed || demand is null || await demand.IsNeededAsync(_end.Token)))
                {
                    var alive = new MembershipEntry { SiloAddress = self, IAmAliveTime = DateTime.UtcNow };
                    isOwed = true;
                    await table.UpdateIAmAliveAsync(alive, _end.Token);
                    isOwed = false;
                }
                else if (!isActive && options.Value.LivenessEnabled)
                {
                    await (own?.CallRollAsync(_end.Token) ?? Task.CompletedTask);
                    await killed.LookAsync(_end.Token);
                }
            }
#pragma warning disable CA1031 // Orleans reports the failures of its own calls, which have the same cause.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                LogFailed(failure.Message);
            }

            // A silo that has missed the gossip would learn of a change only with Orleans' refresh, once a minute.
            if (demand?.Version > membership.CurrentSnapshot.Version.Value && _refreshing.IsCompleted)
            {
                _refreshing = RefreshAsync();
            }

            await Task.Delay(isActive ? Period : LookAgain, _end.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task RefreshAsync() =>
        await membership.Refresh(default, _end.Token).AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    [LoggerMessage(3012, LogLevel.Debug, "The heartbeats could not be written or read: {Reason}")]
    private partial void LogFailed(string reason);
}
