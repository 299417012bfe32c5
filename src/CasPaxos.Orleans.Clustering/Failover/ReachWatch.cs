using CasPaxos.Orleans.Health;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Runtime.Messaging;
using Orleans.Runtime.Services;

namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Evicts the silos that answer no calls, whatever life they show (rule F12), and fails the liveness check of a silo
/// that is cut off (rule F13). Orleans casts no vote if a third silo reaches the suspect, so it does not wait for one.
/// </summary>
internal sealed partial class ReachWatch(IServiceProvider services, ILogger<ReachWatch> logger)
    : FailoverTask(ServiceLifecycleStage.Active), ILivenessSource
{
    /// <summary>Orleans uses its connections to a silo in turn, and a one-way cut may break only one of them.</summary>
    private const int Pings = 4;

    private readonly Lock _gate = new();
    private readonly Dictionary<SiloAddress, (Task Answer, TimeSpan At)> _calls = [];
    private Reachability<SiloAddress> _reach = new(ReachRules.LimitMin);
    private Task _evicting = Task.CompletedTask;

    /// <summary>Of the latest report that this silo is missed; null while it reaches a peer.</summary>
    private ETag? _report;

    public string? Problem => Use(static reach => reach.IsCutOff(Prober.Now))
        ? "This silo reaches no other silo, although they reach each other. Check the network, and restart the process."
        : null;

    private Prober Prober => field ??= services.GetRequiredService<Prober>();

    private HeartbeatReceiver Receiver => field ??= services.GetRequiredService<HeartbeatReceiver>();

    private ProbeSettings Settings => field ??= services.GetRequiredService<ProbeSettings>();

    private CasPaxosMembershipTable Table => field ??= services.GetRequiredService<CasPaxosMembershipTable>();

    private IClusterMembershipService Membership => field ??= services.GetRequiredService<IClusterMembershipService>();

    private Caller Calls => field ??= new(services);

    /// <summary>Returns all unreachable silos if this one must go; otherwise null.</summary>
    public List<SiloAddress>? Accuse(SiloAddress silo) =>
        Use(reach => reach.FindUseless(Prober.Now).Contains(silo) ? reach.FindUnreachable(Prober.Now) : null);

    public SiloAddress[] FindUnreachable() => [.. Use(static reach => reach.FindUnreachable(Prober.Now))];

    protected override async Task RunAsync(CancellationToken stop)
    {
        _reach = new(Settings.ReachLimit);
        using var rounds = new PeriodicTimer(Suspicion.Round);
        while (Settings.Evicts && await rounds.WaitForNextTickAsync(stop))
        {
            try
            {
                await RunRoundAsync(stop);
            }
            catch (Exception failure) when (!stop.IsCancellationRequested)
            {
                LogFailed(failure);
            }
        }
    }

    /// <summary>A report is stored as the heartbeat of no silo, so the cleanup of heartbeats removes it.</summary>
    private static SiloAddress ReportOn(SiloAddress silo) => SiloAddress.New(silo.Endpoint, 0);

    private async Task RunRoundAsync(CancellationToken stop)
    {
        var peers = Prober.FindOthers(SiloStatus.Active).ToList();
        var sender = services.GetRequiredService<HeartbeatSender>();
        var suspects = services.GetRequiredService<SuspectWatch>();
        var troubled = suspects.All.Concat(peers.Where(silo => Receiver.Misses(silo) || sender.IsBroken(silo)))
            .ToHashSet();
        var now = Prober.Now;
        foreach (var silo in Use(reach => reach.BeginRound(now, peers, troubled.Contains)))
        {
            if (Use(reach => reach.IsInDoubt(now, silo)))
            {
                Detached.Start(() => ProbeAsync(silo)).Ignore();
            }

            // Orleans logs each call that times out.
            var isFirst = !_calls.TryGetValue(silo, out var last) || last.Answer.IsCompleted;
            if (isFirst || now - last.At >= Settings.AnswerMax)
            {
                _calls[silo] = (Detached.Start(() => CallAsync(silo, isFirst)), now);
            }
        }

        _calls.Keys.Except(peers).ToList().ForEach(silo => _calls.Remove(silo));
        if (!Use(static reach => reach.NeedsCheck))
        {
            _report = null;
            return;
        }

        await CheckAsync(stop);
        if (_evicting.IsCompleted && Use(static reach => reach.FindUseless(Prober.Now)) is [_, ..] useless)
        {
            // It must not delay the next check so long that the time does not count.
            _evicting = Detached.Start(() => EvictAsync(useless, stop));
            _evicting.Ignore();
        }
    }

    /// <summary>
    /// A starved silo answers all waiting calls at once, so one that follows an unanswered call may seem quick. Such a
    /// call only shows when the next one can be sent.
    /// </summary>
    private async Task CallAsync(SiloAddress silo, bool isFirst)
    {
        var sentAt = Prober.Now;
        var answers = await Task.WhenAll(Enumerable.Range(0, Pings).Select(_ => Calls.AnswersAsync(silo)));
        if (!isFirst || answers.Contains(false))
        {
            return;
        }

        if (Prober.Now - sentAt <= Settings.AnswerMax)
        {
            Note(reach => reach.OnAnswer(silo));
        }
        else
        {
            Note(reach => reach.OnLateAnswer(silo));
        }
    }

    private async Task ProbeAsync(SiloAddress silo)
    {
        if (await Ports.ProbeAsync(silo) == Finding.Answers && !Receiver.Misses(silo))
        {
            var isHeard = Receiver.Hears(silo);
            Note(reach => reach.OnConnected(Prober.Now, silo, isHeard));
        }
    }

    private async Task CheckAsync(CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(WatchTime.GapMax);
        var record = await Table.ReadRecordAsync(limit.Token);
        Note(static reach => reach.OnCheck(Prober.Now));

        // No gossip tells a silo that is cut off of its own eviction.
        if (record?.Version > Membership.CurrentSnapshot.Version.Value)
        {
            Membership.Refresh(new MembershipVersion(record.Version), stop).AsTask().Ignore();
        }

        await Task.WhenAll(
            from silo in Use(static reach => reach.FindMissed(Prober.Now))
            select Table.UpdateIAmAliveAsync(
                new() { SiloAddress = ReportOn(silo), IAmAliveTime = DateTime.UtcNow }, limit.Token));
        await ReadReportAsync(limit.Token);
    }

    /// <summary>Only a change counts, because the stored report may be old, and the clocks may differ.</summary>
    private async Task ReadReportAsync(CancellationToken cancellationToken)
    {
        var (before, self) = (_report, services.GetRequiredService<ILocalSiloDetails>().SiloAddress);
        _report = Use(static reach => reach.ReachesNobody(Prober.Now))
            ? await Table.ReadBeatAsync(ReportOn(self), cancellationToken)
            : null;
        if (before is not null && _report is { IsAbsent: false } && _report != before)
        {
            Note(static reach => reach.OnMissed(Prober.Now));
        }
    }

    private async Task EvictAsync(List<SiloAddress> useless, CancellationToken stop)
    {
        var evictor = services.GetRequiredService<Evictor>();
        if (Use(static reach => reach.NeedsConfirmation(Prober.Now)))
        {
            var peers = Prober.FindOthers(SiloStatus.Active).Except(FindUnreachable()).Shuffle()
                .Take(Prober.PeersMax);
            var confirmed = await Task.WhenAll(peers.Select(Calls.FindUnreachableAsync));
            useless = [.. useless.Intersect(confirmed.SelectMany(static silos => silos))];
        }

        foreach (var silo in useless)
        {
            if (await evictor.TryEvictAsync(silo, EvictionCause.Unreachable, [], survey: null, stop) is { } version)
            {
                await Prober.AnnounceAsync([silo], version, stop);
            }
        }
    }

    private T Use<T>(Func<Reachability<SiloAddress>, T> work)
    {
        lock (_gate)
        {
            return work(_reach);
        }
    }

    private void Note(Action<Reachability<SiloAddress>> change)
    {
        lock (_gate)
        {
            change(_reach);
        }
    }

    [LoggerMessage(3067, LogLevel.Debug, "The membership could not be read while a silo answers no calls.")]
    private partial void LogFailed(Exception failure);

    private sealed class Caller(IServiceProvider services) : GrainServiceClient<IWitnessService>(services)
    {
        /// <summary>A silo that is late confirms nothing.</summary>
        public async Task<SiloAddress[]> FindUnreachableAsync(SiloAddress peer)
        {
            try
            {
                var call = GetGrainService(peer).FindUnreachableAsync();
                call.Ignore();
                return await call.WaitAsync(Suspicion.Round);
            }
            catch (Exception)
            {
                return [];
            }
        }

        /// <summary>A call filter that refuses the call must not make a silo look unreachable.</summary>
        public async Task<bool> AnswersAsync(SiloAddress silo)
        {
            try
            {
                await GetGrainService(silo).PingAsync();
                return true;
            }
            catch (Exception failure)
            {
                return failure is not (TimeoutException or OrleansMessageRejectionException
                    or SiloUnavailableException or ConnectionFailedException);
            }
        }
    }
}
