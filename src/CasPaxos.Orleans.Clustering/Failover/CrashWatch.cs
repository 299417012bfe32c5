using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Evicts a crashed silo without waiting for Orleans' probes. It works only after a connection between silos has ended
/// or the membership has changed, so it costs a healthy cluster nothing.
/// </summary>
/// <param name="services">Resolved late, because Orleans builds its connections before most services.</param>
/// <param name="logger">Gets the failures of examinations.</param>
internal sealed partial class CrashWatch(IServiceProvider services, ILogger<CrashWatch> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>A call that was sent while the connection broke gets no answer.</summary>
    private const int UnansweredMax = 3;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<SiloAddress, bool> _examined = [];
    private volatile bool _isStarted;
    private int _alarms;

    private Witnesses Witnesses => field ??= services.GetRequiredService<Witnesses>();

    private ProbeSettings Settings => field ??= services.GetRequiredService<ProbeSettings>();

    private IClusterMembershipService Membership => field ??= services.GetRequiredService<IClusterMembershipService>();

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(CrashWatch), ServiceLifecycleStage.Active, StartAsync, _ => _stop.CancelAsync());

    /// <summary>Checks the next silos on the ring. An incoming connection does not tell whose it was.</summary>
    public void OnConnectionEnded()
    {
        if (!_isStarted || _stop.IsCancellationRequested || !Settings.EvictsOnRefusal)
        {
            return;
        }

        Interlocked.Increment(ref _alarms);
        foreach (var silo in Witnesses.FindOthers(SiloStatus.Active).Take(Witnesses.PeersMax))
        {
            if (_examined.TryAdd(silo, true))
            {
                Start(() => FollowAsync(silo));
            }
        }
    }

    public void Dispose() => _stop.Cancel();

    private static void Start(Func<Task> work)
    {
        using var detached = ExecutionContext.SuppressFlow();
        Task.Run(work).Ignore();
    }

    private Task StartAsync(CancellationToken cancellationToken)
    {
        if (Settings.Applies && Settings.Orleans.LivenessEnabled)
        {
            _ = (Witnesses, Membership); // A connection may end while the services are disposed.
            _isStarted = true;
            Start(FollowMembershipAsync);
        }

        return Task.CompletedTask;
    }

    private async Task FollowMembershipAsync()
    {
        var nodes = services.GetService<INodeSurvey>();
        await foreach (var members in Membership.MembershipUpdates.WithCancellation(_stop.Token))
        {
            if (members.Version < Membership.CurrentSnapshot.Version)
            {
                continue;
            }

            OnConnectionEnded(); // Other silos may now be the next ones.
            if (nodes is not null)
            {
                await TryAsync(() => EvictPredecessorsAsync(nodes));
            }
        }
    }

    private async Task EvictPredecessorsAsync(INodeSurvey nodes)
    {
        await nodes.TakeAsync(suspect: null, _stop.Token);
        foreach (var silo in Witnesses.FindOthers(SiloStatus.Active).Where(nodes.HasSuccessor))
        {
            // Older silos would not hear of the eviction.
            if (!Witnesses.HasOlderSilos)
            {
                await EvictAsync(silo, EvictionCause.Successor, []);
            }
        }
    }

    private async Task FollowAsync(SiloAddress silo)
    {
        var alarms = Volatile.Read(ref _alarms);
        try
        {
            for (var (round, unanswered) = (1, 0); unanswered < UnansweredMax && MayEvict(silo); round++)
            {
                var finding = await Witnesses.PingAsync(silo, _stop.Token);
                if (finding == Finding.Refuses)
                {
                    unanswered = 0;
                    await TryAsync(() => TryEvictAsync(silo));
                }

                await Task.Delay(Pause * round < PauseMax ? Pause * round : PauseMax, _stop.Token);
                var before = alarms;
                alarms = Volatile.Read(ref _alarms);
                unanswered += finding == Finding.Unsure ? 1 : 0;
                if (finding == Finding.Answers && alarms == before)
                {
                    return;
                }
            }
        }
        finally
        {
            _examined.TryRemove(silo, out _);
        }
    }

    private bool MayEvict(SiloAddress silo) =>
        Membership.CurrentSnapshot.GetSiloStatus(silo) == SiloStatus.Active && Witnesses.AreAllGuarded;

    private async Task TryEvictAsync(SiloAddress silo)
    {
        var testimonies = await Witnesses.HearAsync(silo, _stop.Token);
        var cause = WitnessRules.Judge(testimonies, Settings.Orleans.NumVotesForDeathDeclaration, Witnesses.Now);
        var answersRoll = services.GetRequiredService<ServiceMembership>().HeartbeatPeriod * 3
            <= EvictionRules.RollCallTime;
        if (cause == EvictionCause.Witnesses || (cause == EvictionCause.RollCall && answersRoll))
        {
            await EvictAsync(silo, cause.Value, testimonies);
        }
    }

    /// <summary>
    /// Writes the row itself. Orleans' <c>TryKill</c> only queues a request, behind pauses of up to a minute, and the
    /// evidence would be stale by then.
    /// </summary>
    private async Task EvictAsync(SiloAddress silo, EvictionCause cause, List<Testimony> testimonies)
    {
        var read = await services.GetRequiredService<CasPaxosMembershipTable>().ReadRowAsync(silo, _stop.Token);
        if (read.Members is not [({ Status: SiloStatus.Active } entry, var etag)])
        {
            await Membership.Refresh(new MembershipVersion(read.Version.Version), _stop.Token);
            return;
        }

        var self = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        var eviction = Eviction.Declare(entry, etag, read.Version, cause, self, DateTime.UtcNow) with
        {
            Testimonies = testimonies,
        };
        if (await services.GetRequiredService<EvictionGuard>().TryEvictAsync(eviction, _stop.Token))
        {
            await Witnesses.AnnounceAsync(silo, eviction.Version.Version, _stop.Token);
        }
    }

    private async Task TryAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception failure) when (!_stop.IsCancellationRequested)
        {
            LogFailed(failure);
        }
    }

    [LoggerMessage(3032, LogLevel.Debug, "A silo could not be examined. Orleans' probes still watch it.")]
    private partial void LogFailed(Exception failure);
}
