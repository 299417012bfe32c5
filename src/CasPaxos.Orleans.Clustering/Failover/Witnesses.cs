using System.Diagnostics;
using System.Net;
using Orleans.Metadata;
using Orleans.Runtime.Messaging;
using Orleans.Runtime.Services;

namespace CasPaxos.Orleans.Failover;

/// <summary>Examines a suspect, and asks other silos to do the same (rules F2 to F4).</summary>
internal sealed class Witnesses(
    IServiceProvider services,
    CasPaxosMembershipTable table,
    ProbeSettings settings,
    IClusterMembershipService membership,
    IClusterManifestProvider manifests,
    ILocalSiloDetails self,
    INodeSurvey? nodes = null) : GrainServiceClient<IWitnessService>(services)
{
    public const int PeersMax = 10;

    private const string Property = "caspaxos.eviction-guard";

    private static readonly TimeSpan PingMax = TimeSpan.FromMilliseconds(400);
    private static readonly TimeSpan SecondLook = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan StragglersMax = TimeSpan.FromMilliseconds(400);

    /// <summary>A clock that never jumps.</summary>
    public static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    /// <summary>True if an active silo is known to have no guard.</summary>
    public bool HasOlderSilos => FindOthers(SiloStatus.Active).Any(silo => HasGuard(silo) == false);

    /// <summary>True if all active silos are known to have a guard (rule F8).</summary>
    public bool AreAllGuarded => FindOthers(SiloStatus.Active).All(silo => HasGuard(silo) == true);

    /// <summary>Returns null until the manifest of the silo has arrived.</summary>
    public bool? HasGuard(SiloAddress silo) => manifests.Current.Silos.GetValueOrDefault(silo)?.Grains.Values
        .Any(static grain => grain.Properties.ContainsKey(Property));

    /// <summary>Returns other silos, beginning after this one, so that each is among the first of some.</summary>
    public IEnumerable<SiloAddress> FindOthers(params SiloStatus[] states) =>
        from member in membership.CurrentSnapshot.Members.Values
        let silo = member.SiloAddress
        where states.Contains(member.Status) && !silo.Equals(self.SiloAddress)
        orderby silo.CompareTo(self.SiloAddress) < 0, silo
        select silo;

    /// <summary>Calls a silo through Orleans. A refusal means that no connection is open, and none opens.</summary>
    public async Task<Finding> PingAsync(SiloAddress silo, CancellationToken cancellationToken)
    {
        var call = GetGrainService(silo).PingAsync();
        call.Ignore();
        await call.WaitAsync(PingMax, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return call.IsCompletedSuccessfully ? Finding.Answers
            : LacksConnection(call.Exception?.InnerException) ? Finding.Refuses
            : Finding.Unsure;
    }

    /// <summary>Gives the testimony of this silo.</summary>
    public async Task<Finding> ExamineAsync(SiloAddress suspect, int? slot, CancellationToken cancellationToken)
    {
        var first = await LookAsync(suspect, slot, cancellationToken);
        if (first != Finding.Refuses)
        {
            return first;
        }

        await Task.Delay(SecondLook, cancellationToken);
        return await LookAsync(suspect, slot, cancellationToken);
    }

    /// <summary>Returns the testimony of this silo, and of the others that answer soon after it.</summary>
    public async Task<List<Testimony>> HearAsync(SiloAddress suspect, CancellationToken cancellationToken)
    {
        var slot = nodes?.FindSlot(suspect);
        var others = FindOthers(SiloStatus.Active, SiloStatus.Joining).Except([suspect]).Take(PeersMax)
            .Select(AskAsync).ToList();
        others.ForEach(static call => call.Ignore());
        var own = new Testimony(self.Name, await ExamineAsync(suspect, slot, cancellationToken), Now);
        Task all = Task.WhenAll(others);
        all.Ignore();
        await all.WaitAsync(StragglersMax, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return [own, .. await Task.WhenAll(others.Where(static call => call.IsCompletedSuccessfully))];

        async Task<Testimony> AskAsync(SiloAddress witness) => new(
            membership.CurrentSnapshot.Members[witness].Name,
            (Finding)await GetGrainService(witness).ExamineAsync(suspect, slot),
            Now);
    }

    /// <summary>Tells all silos of an eviction. Orleans gossips only the changes that it has made itself.</summary>
    public async Task AnnounceAsync(SiloAddress evicted, long version, CancellationToken cancellationToken)
    {
        foreach (var silo in FindOthers(SiloStatus.Active, SiloStatus.Joining, SiloStatus.ShuttingDown))
        {
            if (!silo.Equals(evicted) && HasGuard(silo) != false)
            {
                GetGrainService(silo).RefreshAsync(version).Ignore();
            }
        }

        await membership.Refresh(new MembershipVersion(version), cancellationToken);
    }

    /// <summary>Ends when the other silos have no more calls for this one.</summary>
    public Task TakeLeaveAsync() => Task.WhenAll(
        from silo in FindOthers(SiloStatus.Active)
        where HasGuard(silo) == true
        select GetGrainService(silo).ReleaseAsync(self.SiloAddress));

    /// <summary>Orleans keeps only the text of the failure.</summary>
    private static bool LacksConnection(Exception? failure) => failure is ConnectionFailedException
        || (failure is OrleansMessageRejectionException
            && failure.Message.Contains(nameof(ConnectionFailedException), StringComparison.Ordinal));

    private async Task<Finding> LookAsync(SiloAddress suspect, int? slot, CancellationToken cancellationToken)
    {
        // A witness that cannot read the membership may itself be the one that is cut off.
        if ((await table.ReadRecordAsync(cancellationToken))?.Find(suspect) is not { Status: SiloStatus.Active })
        {
            return Finding.Unsure;
        }

        var call = await PingAsync(suspect, cancellationToken);
        if (call != Finding.Refuses)
        {
            return call;
        }

        var refuses = settings.EvictsOnRefusal
            && await Ports.RefusesAsync(suspect.Endpoint, cancellationToken)
            && (slot is not { } number || nodes?.FindAddress(number) is not { } node
                || await Ports.RefusesAsync(new DnsEndPoint(node.IdnHost, node.Port), cancellationToken));
        return refuses ? Finding.Refuses : Finding.Unsure;
    }

    /// <summary>Announces the guard in the manifest, at a grain that every silo has.</summary>
    internal sealed class Label : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            if (grainClass.IsAssignableTo(typeof(IManagementGrain)))
            {
                properties[Property] = "true";
            }
        }
    }
}
