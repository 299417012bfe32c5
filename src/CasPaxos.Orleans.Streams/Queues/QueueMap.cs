using System.Collections.Concurrent;
using Orleans.Metadata;
using Orleans.Placement;
using Orleans.Runtime.Placement;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Computes the silo of each queue. Only active silos that have the provider count, so it can be added silo by silo.
/// Safety does not depend on silos agreeing.
/// </summary>
internal sealed class QueueMap(
    IClusterMembershipService membership, IClusterManifestProvider manifests, ILocalSiloDetails local)
{
    private readonly ConcurrentDictionary<string, int> _queues = [];

    public static GrainType QueueType { get; } = GrainType.Create(QueueGrain.TypeName);

    public SiloAddress Local => local.SiloAddress;

    /// <summary>Changes whenever the silos may have changed.</summary>
    public (MembershipVersion, MajorMinorVersion) Version =>
        (membership.CurrentSnapshot.Version, manifests.Current.Version);

    public static IQueueGrain GetQueue(IGrainFactory grains, string provider, int number) =>
        grains.GetGrain<IQueueGrain>(
            GrainId.Create(QueueType, GrainIdKeyExtensions.CreateIntegerKey(number, provider)));

    /// <summary>Returns the number of queues in a silo's settings; 0 if it lacks the provider.</summary>
    public static int QueuesOf(GrainManifest silo, string provider) => int.TryParse(
        silo.Grains.GetValueOrDefault(QueueType)?.Properties.GetValueOrDefault(Label.KeyOf(provider)),
        out var queues) ? queues : 0;

    public static OrleansException Missing(string provider) => new(
        $"No active silo has the stream provider '{provider}'. Call AddCasPaxosStreams with this name on the silos.");

    /// <summary>
    /// Assigns queues by a rendezvous hash, so that few of them move when a silo comes or goes. No silo gets more than
    /// its share.
    /// </summary>
    public static T[] Assign<T>(string provider, int queues, IReadOnlyList<T> silos)
        where T : notnull
    {
        var load = silos.ToDictionary(static silo => silo, static _ => 0);
        var owners = new T[silos.Count == 0 ? 0 : queues];
        for (var queue = 0; queue < owners.Length; queue++)
        {
            var share = (queues + silos.Count - 1) / silos.Count;
            owners[queue] = silos.Where(silo => load[silo] < share)
                .MaxBy(silo => StableHash.ComputeHash($"{provider}/{queue}/{silo}"))!;
            load[owners[queue]]++;
        }

        return owners;
    }

    /// <summary>Notes the stored number of queues of a provider of this silo.</summary>
    public void SetQueues(string provider, int queues) => _queues[provider] = queues;

    /// <summary>Returns the silo of each queue, also of future ones; none if no active silo has the provider.</summary>
    /// <param name="provider">The provider.</param>
    /// <param name="queuesMin">The caller may know of a growth that this silo has not read yet.</param>
    public SiloAddress[] Assign(string provider, int queuesMin = 0)
    {
        // The number decides the shares. Silos without the provider see only the settings, so all take that of the
        // first silo, even if the provider has not grown to it yet.
        var silos = FindSilos(provider);
        var queues = Math.Max(_queues.GetValueOrDefault(provider), silos.FirstOrDefault().Queues);
        return Assign(
            provider,
            queues >= queuesMin ? queues : silos.Select(static silo => silo.Queues).Append(queuesMin).Max(),
            silos.ConvertAll(static silo => silo.Address));
    }

    public bool BelongsElsewhere(QueueName queue) =>
        Assign(queue.Provider.Name).ElementAtOrDefault(queue.Number) is { } silo && !silo.Equals(Local);

    public bool HasSettingAbove(string provider, int queues) =>
        FindSilos(provider).Exists(silo => silo.Queues > queues);

    /// <summary>False too while this silo is not active, or the settings of an active one are unknown.</summary>
    public bool HaveAllSetting(string provider, int queues) =>
        membership.CurrentSnapshot.Members.Values.All(member => member.Status != SiloStatus.Active
            || member.SiloAddress.Equals(Local) || manifests.Current.Silos.ContainsKey(member.SiloAddress))
        && FindSilos(provider) is var silos && silos.Exists(silo => silo.Address.Equals(Local))
        && silos.TrueForAll(silo => silo.Queues == queues);

    public ValueTask RefreshAsync(CancellationToken cancellationToken) =>
        membership.Refresh(cancellationToken: cancellationToken);

    private List<(SiloAddress Address, int Queues)> FindSilos(string provider)
    {
        var (members, known) = (membership.CurrentSnapshot, manifests.Current.Silos);
        return known.Keys.Append(Local).Distinct().Order()
            .Where(silo => members.GetSiloStatus(silo) == SiloStatus.Active)
            .Select(silo => (
                Address: silo,
                Queues: QueuesOf(silo.Equals(Local) ? manifests.LocalGrainManifest : known[silo], provider)))
            .Where(static silo => silo.Queues > 0)
            .ToList();
    }

    /// <summary>Writes a provider of this silo, and its number of queues, into the silo's manifest.</summary>
    public sealed class Label(string provider, Func<int> queues) : IGrainPropertiesProvider
    {
        public static string KeyOf(string provider) => $"caspaxos.streams.{provider}";

        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            if (grainType == QueueType)
            {
                properties[KeyOf(provider)] = StoredQueue.Text(queues());
            }
        }
    }
}

/// <summary>Places a queue's grain on the silo that <see cref="QueueMap"/> computes.</summary>
[GenerateSerializer, Immutable, Alias("caspaxos.QueuePlacement")]
internal sealed class QueuePlacement : PlacementStrategy;

/// <summary>Applies <see cref="QueuePlacement"/>.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class QueuePlacementAttribute() : PlacementAttribute(new QueuePlacement());

/// <summary>Carries out <see cref="QueuePlacement"/>.</summary>
internal sealed class QueuePlacementDirector(QueueMap map) : IPlacementDirector
{
    public Task<SiloAddress> OnAddActivation(
        PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
    {
        var queue = target.GrainIdentity.GetIntegerKey(out var provider);
        return Task.FromResult(
            map.Assign(provider ?? "", queuesMin: (int)Math.Clamp(queue + 1, 0, SplitRules.QueuesMax))
                .ElementAtOrDefault((int)queue) ?? throw QueueMap.Missing(provider ?? ""));
    }
}
