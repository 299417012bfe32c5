using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Looks for signs of life of the suspects in every way, and evicts those that show none (rule F7). It does not wait
/// for Orleans' votes: they need a second silo and an old connection, and each silo probes only ten others.
/// </summary>
internal sealed partial class SilenceWatch(IServiceProvider services, ILogger<SilenceWatch> logger)
    : FailoverTask(ServiceLifecycleStage.AfterRuntimeGrainServices)
{
    /// <summary>A suspect that answers within this time costs no read of the registers.</summary>
    private static readonly TimeSpan AnswerWait = TimeSpan.FromMilliseconds(300);

    /// <summary>Evictions must not delay the next check so long that silence counts anew.</summary>
    private static readonly TimeSpan EvictingMax = TimeSpan.FromSeconds(1.5);

    /// <summary>Between two sweeps, and two calls through Orleans to a silo that has not answered the first.</summary>
    private static readonly TimeSpan RepeatAfter = TimeSpan.FromSeconds(5);

    private readonly Dictionary<SiloAddress, (Task Answer, TimeSpan At)> _calls = [];
    private readonly RequestSharing<SiloAddress, ETag> _sharing = new();
    private TimeSpan? _sweptAt;

    private SuspectWatch Suspects => field ??= services.GetRequiredService<SuspectWatch>();

    private Prober Prober => field ??= services.GetRequiredService<Prober>();

    private HeartbeatReceiver Receiver => field ??= services.GetRequiredService<HeartbeatReceiver>();

    private ProbeSettings Settings => field ??= services.GetRequiredService<ProbeSettings>();

    private CasPaxosMembershipTable Table => field ??= services.GetRequiredService<CasPaxosMembershipTable>();

    private IClusterMembershipService Membership => field ??= services.GetRequiredService<IClusterMembershipService>();

    protected override async Task RunAsync(CancellationToken stop)
    {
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

    private async Task RunRoundAsync(CancellationToken stop)
    {
        _sharing.BeginRound();
        if (ChooseSuspects() is not [_, ..] all)
        {
            _sharing.OnCalm();
            return;
        }

        Array.ForEach(all, Ask);
        await Task.Delay(AnswerWait, stop);
        SlotSurvey? survey = null;
        if (Array.FindAll(all, silo => !Suspects.Of(silo).Lives) is [_, ..] silent)
        {
            Prober.AskAround(silent).ToList().ForEach(answer => Detached.Start(() => NoteAsync(answer)).Ignore());
            Sweep(silent.Length);
            try
            {
                survey = await CheckAsync(silent, stop);
            }
            catch (Exception)
            {
                _sharing.OnFailure();
                Array.ForEach(all, silo => Suspects.Update(silo, static one => one.AfterFailure()));
                throw;
            }
        }

        await EvictAsync(all, survey, stop);
    }

    private SiloAddress[] ChooseSuspects()
    {
        var (members, now) = (Membership.CurrentSnapshot, Prober.Now);
        var overdue = Receiver.FindOverdue(members);
        if (!Settings.IsExplicit)
        {
            overdue.ForEach(Suspects.Add);
        }

        var voteGapMax = TimeSpan.FromSeconds(10) + (2 * Settings.Orleans.MaxProbeTimeout);
        foreach (var silo in Suspects.All)
        {
            Suspects.ForgetIf(silo, one => members.GetSiloStatus(silo) == SiloStatus.Dead
                || (one.IsOver(now, voteGapMax) && !overdue.Contains(silo)));
            Suspects.Update(silo, one => one.AtNextRound(now));
        }

        var all = Suspects.All;
        _calls.Keys.Except(all).ToList().ForEach(silo => _calls.Remove(silo));
        return all;
    }

    private void Sweep(int silent)
    {
        if (Suspicion.NeedsSweep(silent) && !Settings.IsExplicit && !(Prober.Now - _sweptAt < RepeatAfter))
        {
            _sweptAt = Prober.Now;
            Prober.FindOthers(SiloStatus.Active, SiloStatus.ShuttingDown).ToList().ForEach(Suspects.Add);
        }
    }

    /// <summary>Does not wait, because an answer counts whenever it comes.</summary>
    private void Ask(SiloAddress silo)
    {
        if (Receiver.Hears(silo))
        {
            OnAnswer(silo);
            return;
        }

        Detached.Start(() => NoteAsync(
            silo, Ports.ProbeAsync(silo), static (one, finding) => one with { Probe = finding })).Ignore();
        if (!_calls.TryGetValue(silo, out var last) || last.Answer.IsCompleted || Prober.Now - last.At >= RepeatAfter)
        {
            var call = NoteAsync(silo, Prober.CallAsync(silo), static (one, finding) => one with { Call = finding });
            _calls[silo] = (call, Prober.Now);
        }
    }

    private async Task NoteAsync(SiloAddress silo, Task<Finding> question, Func<Suspicion, Finding, Suspicion> note)
    {
        var finding = await question;
        Suspects.Update(silo, one => note(one, finding));
        if (finding == Finding.Answers)
        {
            Receiver.ForgetClose(silo);
            OnAnswer(silo);
        }
    }

    private async Task NoteAsync(Task<SiloAddress[]> living) => Array.ForEach(await living, OnAnswer);

    private void OnAnswer(SiloAddress silo) => Suspects.Update(silo, static one => one.AfterAnswer());

    private async Task<SlotSurvey> CheckAsync(SiloAddress[] silent, CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(WatchTime.GapMax);
        var asking = services.GetService<INodeSurvey>()?.TakeAsync(silent[0], limit.Token)
            ?? Task.FromResult(SlotSurvey.Empty);
        asking.Ignore();
        if (Array.Exists(silent, silo => Suspects.Of(silo).NeedsRequest || Receiver.HasClosed(silo)))
        {
            await RequestHeartbeatsAsync(silent, limit.Token);
        }

        var rows = await Task.WhenAll(silent.Select(silo => Table.ReadRowAsync(silo, limit.Token)));
        var (survey, now) = (await asking, Prober.Now);
        foreach (var (silo, read) in silent.Zip(rows))
        {
            if (read.Members is not [({ Status: not SiloStatus.Dead } entry, _)])
            {
                // This silo has missed the news, or Orleans has already removed the row.
                Suspects.ForgetIf(silo, static _ => true);
                Membership.Refresh(new MembershipVersion(read.Version.Version), stop).AsTask().Ignore();
                continue;
            }

            Suspects.Update(silo, one => survey.HasAnswerOf(silo.ToParsableString())
                ? one.AfterAnswer()
                : one.AfterCheck(now, entry.IAmAliveTime));
        }

        return survey;
    }

    private async Task RequestHeartbeatsAsync(SiloAddress[] silent, CancellationToken stop)
    {
        if (_sharing.MayShare(silent) && _sharing.TryShare(await Table.ReadHeartbeatRequestAsync(stop), silent))
        {
            return;
        }

        var began = Prober.Now;
        try
        {
            await Table.RequestHeartbeatsAsync(stop);
        }
        finally
        {
            _sharing.OnRequested(Prober.Now - began);
        }

        if (_sharing.IsSlow)
        {
            _sharing.OnRead(await Table.ReadHeartbeatRequestAsync(stop), silent);
        }
    }

    private async Task EvictAsync(SiloAddress[] all, SlotSurvey? survey, CancellationToken stop)
    {
        var self = services.GetRequiredService<ILocalSiloDetails>();
        var evictor = services.GetRequiredService<Evictor>();
        var (began, evicted) = (Prober.Now, new Dictionary<SiloAddress, long>());
        try
        {
            foreach (var silo in all.Shuffle().TakeWhile(_ => Prober.Now - began < EvictingMax))
            {
                // As in Orleans, a silo that is leaving evicts nobody.
                ProbeResult own = new(self.Name, Suspects.Of(silo).Probe, began);
                if (Suspects.Of(silo).FindCause(Prober.Now, Settings.PauseLimit) is { } cause
                    && !Membership.CurrentSnapshot.GetSiloStatus(self.SiloAddress).IsTerminating()
                    && await evictor.TryEvictAsync(silo, cause, [own], survey, stop) is { } version)
                {
                    evicted.Add(silo, version);
                }
            }
        }
        finally
        {
            if (evicted.Count > 0)
            {
                Detached.Start(() => Prober.AnnounceAsync(evicted.Keys, evicted.Values.Max(), stop)).Ignore();
            }
        }
    }

    [LoggerMessage(3065, LogLevel.Debug, "The silent silos could not be checked, so their silence counts anew.")]
    private partial void LogFailed(Exception failure);
}
