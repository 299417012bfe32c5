using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Writes a stored heartbeat soon after each request for one, if the silo has no nodes that do so. Orleans writes one
/// only every 30 s, so silence would prove nothing for that long.
/// </summary>
internal sealed class HeartbeatResponder(IServiceProvider services)
    : FailoverTask(ServiceLifecycleStage.BecomeActive - 1)
{
    private ETag _answered;

    protected override async Task RunAsync(CancellationToken stop)
    {
        if (!services.GetRequiredService<ProbeSettings>().Applies
            || services.GetRequiredService<ServiceMembership>().StoredHeartbeatPeriod
                <= EvictionRules.StoredHeartbeatPeriod)
        {
            return;
        }

        using var periods = new PeriodicTimer(EvictionRules.StoredHeartbeatPeriod);
        while (await periods.WaitForNextTickAsync(stop))
        {
            // Orleans reports the failures of its own calls, which have the same cause.
            await AnswerAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task AnswerAsync(CancellationToken stop)
    {
        var table = services.GetRequiredService<CasPaxosMembershipTable>();
        var call = await table.ReadHeartbeatRequestAsync(stop);
        if (call != _answered)
        {
            var self = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
            await table.UpdateIAmAliveAsync(new() { SiloAddress = self, IAmAliveTime = DateTime.UtcNow }, stop);
            _answered = call;

            // An operator's eviction comes with a heartbeat request, and without gossip.
            var membership = services.GetRequiredService<IClusterMembershipService>();
            if ((await table.ReadRecordAsync(stop))?.Version > membership.CurrentSnapshot.Version.Value)
            {
                membership.Refresh(default, stop).AsTask().Ignore();
            }
        }
    }
}
