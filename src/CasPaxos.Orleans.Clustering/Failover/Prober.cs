using System.Diagnostics;
using System.Net;
using Orleans.Runtime.Messaging;
using Orleans.Runtime.Services;

namespace CasPaxos.Orleans.Failover;

/// <summary>Probes a suspect, and asks other silos to do the same (rules F2 to F4).</summary>
internal sealed class Prober(
    IServiceProvider services,
    CasPaxosMembershipTable table,
    ProbeSettings settings,
    IClusterMembershipService membership,
    IClusterManifestProvider manifests,
    ILocalSiloDetails self,
    HeartbeatReceiver receiver,
    INodeSurvey? nodes = null) : GrainServiceClient<IWitnessService>(services)
{
    public const int PeersMax = 10;

    /// <summary>How many others are asked in one round whether a suspect answers them.</summary>
    private const int RelaysMax = 2;

    private static readonly TimeSpan PingMax = TimeSpan.FromMilliseconds(400);
    private static readonly TimeSpan SecondProbe = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan StragglersMax = TimeSpan.FromMilliseconds(400);

    /// <summary>A clock that never jumps.</summary>
    public static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    /// <summary>Returns other silos, beginning after this one, so that each is among the first of some.</summary>
    public IEnumerable<SiloAddress> FindOthers(params SiloStatus[] states) =>
        from member in membership.CurrentSnapshot.Members.Values
        let silo = member.SiloAddress
        where states.Contains(member.Status) && !silo.Equals(self.SiloAddress)
        orderby silo.CompareTo(self.SiloAddress) < 0, silo
        select silo;

    /// <summary>Calls a silo through Orleans. A refusal means that no connection is open, and none opens.</summary>
    public async Task<Finding> CallAsync(SiloAddress silo)
    {
        try
        {
            await GetGrainService(silo).PingAsync();
            return Finding.Answers;
        }
        catch (Exception failure)
        {
            return LacksConnection(failure) ? Finding.Refuses : Finding.Unsure;
        }
    }

    /// <summary>The same, but it waits only briefly.</summary>
    public Task<Finding> PingAsync(SiloAddress silo, CancellationToken cancellationToken) =>
        SoonAsync(CallAsync(silo), cancellationToken);

    /// <summary>True if a silo answers at once in any way.</summary>
    public async Task<bool> AnswersAsync(SiloAddress silo, CancellationToken cancellationToken)
    {
        if (receiver.Hears(silo))
        {
            return true;
        }

        var findings = await Task.WhenAll(
            PingAsync(silo, cancellationToken), SoonAsync(Ports.ProbeAsync(silo), cancellationToken));
        return findings.Contains(Finding.Answers);
    }

    /// <summary>Returns the suspects of another silo that answer this one.</summary>
    public async Task<SiloAddress[]> FindLivingAsync(SiloAddress[] suspects)
    {
        var answers = await Task.WhenAll(suspects.Select(async silo => receiver.Hears(silo)
            || (membership.CurrentSnapshot.Members.ContainsKey(silo)
                && await SoonAsync(Ports.ProbeAsync(silo), CancellationToken.None) == Finding.Answers)));
        return [.. suspects.Where((_, place) => answers[place])];
    }

    /// <summary>Asks a few other silos which of the suspects answer them.</summary>
    public IEnumerable<Task<SiloAddress[]>> AskAround(SiloAddress[] suspects) => FindOthers(SiloStatus.Active)
        .Except(suspects).Shuffle().Take(RelaysMax)
        .Select(async silo => await GetGrainService(silo).FindLivingAsync(suspects));

    /// <summary>Returns the token with which this silo opens its heartbeat connection to another.</summary>
    public Task<Guid> FetchTokenAsync(SiloAddress watcher) => GetGrainService(watcher).ExpectAsync(self.SiloAddress);

    /// <summary>Gives the probe result of this silo.</summary>
    public async Task<Finding> ExamineAsync(SiloAddress suspect, int? slot, CancellationToken cancellationToken)
    {
        var first = await CheckAsync(suspect, slot, cancellationToken);
        if (first != Finding.Refuses)
        {
            return first;
        }

        await Task.Delay(SecondProbe, cancellationToken);
        return await CheckAsync(suspect, slot, cancellationToken);
    }

    /// <summary>Returns the probe result of this silo, and of the others that answer soon after it.</summary>
    public async Task<List<ProbeResult>> GatherAsync(SiloAddress suspect, CancellationToken cancellationToken)
    {
        var slot = nodes?.FindSlot(suspect);
        var others = FindOthers(SiloStatus.Active, SiloStatus.Joining).Except([suspect]).Take(PeersMax)
            .Select(AskAsync).ToList();
        others.ForEach(static call => call.Ignore());
        var own = new ProbeResult(self.Name, await ExamineAsync(suspect, slot, cancellationToken), Now);
        Task all = Task.WhenAll(others);
        all.Ignore();
        await all.WaitAsync(StragglersMax, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return [own, .. await Task.WhenAll(others.Where(static call => call.IsCompletedSuccessfully))];

        async Task<ProbeResult> AskAsync(SiloAddress peer) => new(
            membership.CurrentSnapshot.Members[peer].Name,
            (Finding)await GetGrainService(peer).ExamineAsync(suspect, slot),
            Now);
    }

    /// <summary>Tells all silos of evictions. Orleans gossips only the changes that it has made itself.</summary>
    public async Task AnnounceAsync(IEnumerable<SiloAddress> evicted, long version, CancellationToken cancellationToken)
    {
        foreach (var silo in FindOthers(SiloStatus.Active, SiloStatus.Joining, SiloStatus.ShuttingDown).Except(evicted))
        {
            Detached.Start(() => GetGrainService(silo).RefreshAsync(version)).Ignore();
        }

        await membership.Refresh(new MembershipVersion(version), cancellationToken);
    }

    /// <summary>Ends when the other silos have no more calls for this one.</summary>
    public Task TakeLeaveAsync() => Task.WhenAll(
        FindOthers(SiloStatus.Active).Where(HasWitnessService)
            .Select(silo => GetGrainService(silo).ReleaseAsync(self.SiloAddress)));

    /// <summary>With another membership provider, some silos may lack our clustering.</summary>
    private bool HasWitnessService(SiloAddress silo) => settings.Applies
        || (manifests.Current.Silos.TryGetValue(silo, out var its)
            && ManifestLabel.Has(its, ManifestLabel.GuardProperty));

    /// <summary>Orleans keeps only the text of the failure.</summary>
    private static bool LacksConnection(Exception? failure) => failure is ConnectionFailedException
        || (failure is OrleansMessageRejectionException
            && failure.Message.Contains(nameof(ConnectionFailedException), StringComparison.Ordinal));

    private static async Task<Finding> SoonAsync(Task<Finding> question, CancellationToken cancellationToken)
    {
        await ((Task)question).WaitAsync(PingMax, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return question.IsCompletedSuccessfully ? await question : Finding.Unsure;
    }

    private async Task<Finding> CheckAsync(SiloAddress suspect, int? slot, CancellationToken cancellationToken)
    {
        // An observer that cannot read the membership may itself be the one that is cut off.
        if ((await table.ReadRecordAsync(cancellationToken))?.Find(suspect) is not { Status: SiloStatus.Active })
        {
            return Finding.Unsure;
        }

        // All at once, because Windows takes two seconds for each refusal.
        var (call, ports) = (CallAsync(suspect), PortsRefuseAsync(suspect, slot, cancellationToken));
        ports.Ignore();
        if (await Task.WhenAny(call, ports) == call && await call == Finding.Answers)
        {
            return Finding.Answers;
        }

        var refuse = await ports;
        var finding = await SoonAsync(call, cancellationToken);
        return finding == Finding.Refuses && !refuse ? Finding.Unsure : finding;
    }

    private async Task<bool> PortsRefuseAsync(SiloAddress suspect, int? slot, CancellationToken cancellationToken)
    {
        if (!settings.EvictsOnRefusal || receiver.DeniesCrash(suspect))
        {
            return false;
        }

        EndPoint[] ports = slot is { } number && nodes?.FindAddress(number) is { } node
            ? [suspect.Endpoint, new DnsEndPoint(node.IdnHost, node.Port)]
            : [suspect.Endpoint];
        return !(await Task.WhenAll(ports.Select(port => Ports.RefusesAsync(port, cancellationToken)))).Contains(false);
    }
}
