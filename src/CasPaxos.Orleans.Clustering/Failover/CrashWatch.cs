using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Evicts a crashed silo without waiting for the pause limit. It works only after a heartbeat connection was closed or
/// the membership has changed, so it costs a healthy cluster nothing.
/// </summary>
internal sealed partial class CrashWatch(IServiceProvider services, ILogger<CrashWatch> logger)
    : FailoverTask(ServiceLifecycleStage.Active)
{
    /// <summary>A call that was sent while the connection broke gets no answer.</summary>
    private const int UnansweredMax = 3;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<SiloAddress, bool> _examined = [];
    private volatile Action? _followAll;

    private Prober Prober => field ??= services.GetRequiredService<Prober>();

    private HeartbeatReceiver Receiver => field ??= services.GetRequiredService<HeartbeatReceiver>();

    private ProbeSettings Settings => field ??= services.GetRequiredService<ProbeSettings>();

    private IClusterMembershipService Membership => field ??= services.GetRequiredService<IClusterMembershipService>();

    /// <summary>The silos of Orleans' test host have no sockets, so only this tells of their end.</summary>
    public void OnConnectionEnded() => _followAll?.Invoke();

    protected override async Task RunAsync(CancellationToken stop)
    {
        if (!Settings.Evicts)
        {
            return;
        }

        var nodes = services.GetService<INodeSurvey>();
        _ = Prober; // A connection may end while the services are disposed.
        Receiver.Closed += silo => Follow(silo, stop);
        _followAll = Settings.IsDevelopment ? FollowAll : null;
        await foreach (var members in Membership.MembershipUpdates.WithCancellation(stop))
        {
            if (members.Version < Membership.CurrentSnapshot.Version)
            {
                continue;
            }

            FollowAll();
            if (nodes is not null)
            {
                await TryAsync(() => EvictPredecessorsAsync(nodes, stop), stop);
            }
        }

        void FollowAll() => Prober.FindOthers(SiloStatus.Active).ToList().ForEach(silo => Follow(silo, stop));
    }

    private async Task EvictPredecessorsAsync(INodeSurvey nodes, CancellationToken stop)
    {
        await nodes.TakeAsync(suspect: null, stop);
        foreach (var silo in Prober.FindOthers(SiloStatus.Active).Where(nodes.HasSuccessor))
        {
            await EvictAsync(silo, EvictionCause.Successor, [], stop);
        }
    }

    private void Follow(SiloAddress silo, CancellationToken stop)
    {
        if (!stop.IsCancellationRequested && Receiver.ShowsCrash(silo, Settings) && _examined.TryAdd(silo, true))
        {
            Detached.Start(() => FollowAsync(silo, stop)).Ignore();
        }
    }

    private async Task FollowAsync(SiloAddress silo, CancellationToken stop)
    {
        try
        {
            // The first pause lets the other sockets of the process close too.
            for (var (round, unanswered) = (1, 0); unanswered++ < UnansweredMax; round++)
            {
                await Task.Delay(Pause * round < PauseMax ? Pause * round : PauseMax, stop);
                if (!MayEvict(silo))
                {
                    return;
                }

                await TryAsync(
                    async () =>
                    {
                        if (await ExamineAsync(silo, stop))
                        {
                            unanswered = 0;
                        }
                    },
                    stop);
            }
        }
        finally
        {
            _examined.TryRemove(silo, out _);
        }
    }

    private bool MayEvict(SiloAddress silo) => Receiver.ShowsCrash(silo, Settings)
        && Membership.CurrentSnapshot.GetSiloStatus(silo) == SiloStatus.Active;

    /// <summary>Evicts the silo if the observers agree. Returns true if any of them is refused.</summary>
    private async Task<bool> ExamineAsync(SiloAddress silo, CancellationToken stop)
    {
        if (!Receiver.HasClosed(silo) && await Prober.PingAsync(silo, stop) != Finding.Refuses)
        {
            return false;
        }

        var results = await Prober.GatherAsync(silo, stop);
        if (results.Exists(static one => one.Finding == Finding.Answers))
        {
            Receiver.ForgetClose(silo);
        }

        if (CrashRules.Judge(results, Settings.Orleans.NumVotesForDeathDeclaration, Prober.Now) is { } cause)
        {
            await EvictAsync(silo, cause, results, stop);
        }

        return results.Exists(static one => one.Finding == Finding.Refuses);
    }

    private async Task EvictAsync(
        SiloAddress silo, EvictionCause cause, List<ProbeResult> results, CancellationToken stop)
    {
        var evictor = services.GetRequiredService<Evictor>();
        if (await evictor.TryEvictAsync(silo, cause, results, survey: null, stop) is { } version)
        {
            await Prober.AnnounceAsync([silo], version, stop);
        }
    }

    private async Task TryAsync(Func<Task> work, CancellationToken stop)
    {
        try
        {
            await work();
        }
        catch (Exception failure) when (!stop.IsCancellationRequested)
        {
            LogFailed(failure);
        }
    }

    [LoggerMessage(3032, LogLevel.Debug, "A silo could not be examined. It is still evicted if it stays silent.")]
    private partial void LogFailed(Exception failure);
}
