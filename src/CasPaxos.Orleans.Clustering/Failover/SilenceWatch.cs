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
    /// <summary>A suspect that answers within this time costs no look at the registers.</summary>
    private static readonly TimeSpan AnswerWait = TimeSpan.FromMilliseconds(300);

    /// <summary>Evictions must not delay the next look so long that silence counts anew.</summary>
    private static readonly TimeSpan EvictingMax = TimeSpan.FromSeconds(1.5);

    /// <summary>Between two sweeps, and two calls through Orleans to a silo that has not answered the first.</summary>
    private static readonly TimeSpan RepeatAfter = TimeSpan.FromSeconds(5);

    private readonly Dictionary<SiloAddress, (Task Answer, TimeSpan At)> _calls = [];
    private readonly RollSharing<SiloAddress, ETag> _rolls = new();
    private TimeSpan? _sweptAt;

    private SuspectWatch Suspects => field ??= services.GetRequiredService<SuspectWatch>();

    private Witnesses Witnesses => field ??= services.GetRequiredService<Witnesses>();

    private Lifelines Lifelines => field ??= services.GetRequiredService<Lifelines>();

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
        _rolls.BeginRound();
        if (ChooseSuspects() is not [_, ..] all)
        {
            _rolls.OnCalm();
            return;
        }

        Array.ForEach(all, Ask);
        await Task.Delay(AnswerWait, stop);
        SlotSurvey? survey = null;
        if (Array.FindAll(all, silo => !Suspects.Of(silo).Lives) is [_, ..] silent)
        {
            Witnesses.AskAround(silent).ToList().ForEach(answer => Detached.Start(() => NoteAsync(answer)).Ignore());
            Sweep(silent.Length);
            try
            {
                survey = await LookAsync(silent, stop);
            }
            catch (Exception)
            {
                _rolls.OnFailure();
                Array.ForEach(all, silo => Suspects.Update(silo, static one => one.AfterFailure()));
                throw;
            }
        }

        await EvictAsync(all, survey, stop);
    }

    private SiloAddress[] ChooseSuspects()
    {
        var (members, now) = (Membership.CurrentSnapshot, Witnesses.Now);
        var overdue = Lifelines.FindOverdue(members);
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
        if (Suspicion.NeedsSweep(silent) && !Settings.IsExplicit && !(Witnesses.Now - _sweptAt < RepeatAfter))
        {
            _sweptAt = Witnesses.Now;

            // A silo without a guard can answer no question, so it is left to Orleans' votes (rule F8).
            Witnesses.FindOthers(SiloStatus.Active, SiloStatus.ShuttingDown)
                .Where(silo => Witnesses.HasGuard(silo) != false).ToList().ForEach(Suspects.Add);
        }
    }

    /// <summary>Does not wait, because an answer counts whenever it comes.</summary>
    private void Ask(SiloAddress silo)
    {
        if (Lifelines.Hears(silo))
        {
            OnAnswer(silo);
            return;
        }

        Detached.Start(() => NoteAsync(
            silo, Witnesses.KnockAsync(silo), static (one, finding) => one with { Knock = finding })).Ignore();
        if (Witnesses.HasGuard(silo) == false)
        {
            Suspects.Update(silo, static one => one with { Call = one.Knock }); // It has no service to call.
        }
        else if (!_calls.TryGetValue(silo, out var last) || last.Answer.IsCompleted
            || Witnesses.Now - last.At >= RepeatAfter)
        {
            var call = NoteAsync(silo, Witnesses.CallAsync(silo), static (one, finding) => one with { Call = finding });
            _calls[silo] = (call, Witnesses.Now);
        }
    }

    private async Task NoteAsync(SiloAddress silo, Task<Finding> question, Func<Suspicion, Finding, Suspicion> note)
    {
        var finding = await question;
        Suspects.Update(silo, one => note(one, finding));
        if (finding == Finding.Answers)
        {
            Lifelines.ForgetClose(silo);
            OnAnswer(silo);
        }
    }

    private async Task NoteAsync(Task<SiloAddress[]> living) => Array.ForEach(await living, OnAnswer);

    private void OnAnswer(SiloAddress silo) => Suspects.Update(silo, static one => one.AfterAnswer());

    private async Task<SlotSurvey> LookAsync(SiloAddress[] silent, CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(WatchTime.GapMax);
        var asking = services.GetService<INodeSurvey>()?.TakeAsync(silent[0], limit.Token)
            ?? Task.FromResult(SlotSurvey.Empty);
        asking.Ignore();
        if (Array.Exists(silent, silo => Suspects.Of(silo).NeedsRollCall || Lifelines.HasClosed(silo)))
        {
            await CallRollAsync(silent, limit.Token);
        }

        var rows = await Task.WhenAll(silent.Select(silo => Table.ReadRowAsync(silo, limit.Token)));
        var (survey, now) = (await asking, Witnesses.Now);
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
                : one.AfterLook(now, entry.IAmAliveTime));
        }

        return survey;
    }

    private async Task CallRollAsync(SiloAddress[] silent, CancellationToken stop)
    {
        if (_rolls.MayShare(silent) && _rolls.TryShare(await Table.ReadRollCallAsync(stop), silent))
        {
            return;
        }

        var began = Witnesses.Now;
        try
        {
            await Table.CallRollAsync(stop);
        }
        finally
        {
            _rolls.OnCalled(Witnesses.Now - began);
        }

        if (_rolls.IsSlow)
        {
            _rolls.OnRead(await Table.ReadRollCallAsync(stop), silent);
        }
    }

    private async Task EvictAsync(SiloAddress[] all, SlotSurvey? survey, CancellationToken stop)
    {
        var self = services.GetRequiredService<ILocalSiloDetails>();
        var evictor = services.GetRequiredService<Evictor>();
        var (began, evicted) = (Witnesses.Now, new Dictionary<SiloAddress, long>());
        try
        {
            foreach (var silo in all.Shuffle().TakeWhile(_ => Witnesses.Now - began < EvictingMax))
            {
                // As in Orleans, a silo that is leaving evicts nobody.
                Testimony own = new(self.Name, Suspects.Of(silo).Knock, began);
                if (Suspects.Of(silo).FindCause(Witnesses.Now, Settings.PauseLimit) is { } cause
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
                Detached.Start(() => Witnesses.AnnounceAsync(evicted.Keys, evicted.Values.Max(), stop)).Ignore();
            }
        }
    }

    [LoggerMessage(3065, LogLevel.Debug, "The silent silos could not be looked at, so their silence counts anew.")]
    private partial void LogFailed(Exception failure);
}
