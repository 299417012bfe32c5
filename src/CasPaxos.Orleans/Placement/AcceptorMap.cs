using System.Collections.Concurrent;
using System.Text;
using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Direct;
using Microsoft.Extensions.Options;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Placement;

/// <summary>A silo that can host acceptors.</summary>
/// <param name="Address">Its address.</param>
/// <param name="Slot">The slot of the store that its label names; null for none.</param>
internal readonly record struct LabelledSilo(SiloAddress Address, int? Slot);

/// <summary>
/// Computes the silo of each acceptor, from the membership and from the labels in the silos' manifests. Every silo
/// computes it for itself, so no lookup can fail because another silo is dead. While silos see different memberships,
/// an acceptor may be active twice, which is harmless (rule 2).
/// </summary>
internal sealed class AcceptorMap(
    IClusterMembershipService membership,
    IClusterManifestProvider manifests,
    RegisterHost stores,
    SlotLabels labels,
    ILocalSiloDetails self,
    IOptions<CasPaxosOptions> options)
{
    private volatile Places? _places;

    /// <summary>The slots of the newest configuration. While the silo is starting, as many as it names.</summary>
    private SlotSet All => stores.IsOpen ? stores.View.Configuration.All : SlotSet.First(options.Value.Slots.Count);

    private SlotSet Nodes => stores.IsOpen ? stores.View.Nodes : default;

    /// <summary>Returns the silo of an acceptor; null if no silo may host it now. Each batch asks this.</summary>
    public SiloAddress? Place(AcceptorAddress acceptor)
    {
        var (members, manifest) = (membership.CurrentSnapshot, manifests.Current);
        var configuration = stores.IsOpen ? stores.View.Configuration : null;
        if (_places is not { } places
            || !ReferenceEquals(places.Members, members)
            || !ReferenceEquals(places.Manifest, manifest)
            || !ReferenceEquals(places.Slots, configuration))
        {
            _places = places = new Places(members, manifest, configuration);
        }

        return places.Silos.TryGetValue(acceptor, out var silo)
            ? silo
            : places.Silos[acceptor] = Compute(acceptor, configuration);
    }

    /// <summary>
    /// True if this silo may ask the store of a slot without its grain. Strict placement forbids this for databases,
    /// except while this silo starts or stops: its grains need their storage until the last one has ended.
    /// </summary>
    public bool MayBypass(int slot) =>
        options.Value.Placement != AcceptorPlacementPolicy.Strict
        || Nodes.Contains(slot)
        || membership.CurrentSnapshot.GetSiloStatus(self.SiloAddress) != SiloStatus.Active;

    /// <summary>
    /// Returns the silo that does the background work of the cluster: that of the first acceptor, or another one if
    /// there is none. Null if no silo is active. After a replacement, the silos get the new connection string one by
    /// one. They must agree meanwhile, or each may choose another.
    /// </summary>
    public SiloAddress? FindCaretaker() =>
        Place(new AcceptorAddress(0, 0), All, AcceptorPlacementPolicy.Preferred, Silos(labels.FindUpdatedSlot));

    /// <summary>Returns the silo with the team's first slot; null if the team has none.</summary>
    public static SiloAddress? FindTeamCaretaker(SlotSet team, IEnumerable<LabelledSilo> silos) => (
        from silo in silos
        where silo.Slot is { } slot && team.Contains(slot)
        orderby silo.Slot, silo.Address
        select silo.Address).FirstOrDefault();

    /// <summary>Returns the active silos that can host acceptors, with their labels.</summary>
    public IReadOnlyList<LabelledSilo> Silos() => Silos(labels.FindSlot);

    private List<LabelledSilo> Silos(Func<string?, int?> findSlot)
    {
        var members = membership.CurrentSnapshot.Members;
        var silos = new List<LabelledSilo>(members.Count);
        foreach (var (address, manifest) in manifests.Current.Silos)
        {
            if (members.TryGetValue(address, out var member)
                && member.Status == SiloStatus.Active
                && manifest.Grains.TryGetValue(SlotLabel.AcceptorType, out var grain))
            {
                silos.Add(new LabelledSilo(address, findSlot(SlotLabel.Read(grain))));
            }
        }

        return silos;
    }

    /// <summary>
    /// Returns the slot whose acceptors belong on a silo; null if there is none, or if it is not known.
    /// </summary>
    public int? FindSlot(SiloAddress silo) =>
        manifests.Current.Silos.TryGetValue(silo, out var manifest)
            && manifest.Grains.TryGetValue(SlotLabel.AcceptorType, out var grain)
            ? labels.FindSlot(SlotLabel.Read(grain))
            : null;

    /// <summary>
    /// Chooses a silo that is labelled with the slot. If there is none, the policy decides: no silo, or another one.
    /// Distinct slots then get distinct silos as long as there are enough. A rendezvous hash chooses among several, so
    /// that few acceptors move when a silo joins or leaves.
    /// </summary>
    internal static SiloAddress? Place(
        AcceptorAddress acceptor, SlotSet slots, AcceptorPlacementPolicy policy, IReadOnlyList<LabelledSilo> silos)
    {
        var home = Best(silos.Where(silo => silo.Slot == acceptor.Slot), acceptor);
        if (home is not null || policy == AcceptorPlacementPolicy.Strict)
        {
            return home;
        }

        var taken = new HashSet<SiloAddress>();
        var homeless = new List<AcceptorAddress>();
        foreach (var slot in slots.With(acceptor.Slot))
        {
            var sibling = acceptor with { Slot = slot };
            if (Best(silos.Where(silo => silo.Slot == slot), sibling) is { } its)
            {
                taken.Add(its);
            }
            else
            {
                homeless.Add(sibling);
            }
        }

        foreach (var sibling in homeless)
        {
            var place = Best(silos.Where(silo => !taken.Contains(silo.Address)), sibling) ?? Best(silos, sibling);
            if (sibling == acceptor || place is null)
            {
                return place;
            }

            taken.Add(place);
        }

        return null;
    }

    /// <summary>
    /// Does the same during a change of the members. No quorum needs both a slot and the one that replaces it, so these
    /// two share a silo if there are too few. Any other pair on one silo would stop the cluster when this silo dies.
    /// </summary>
    internal static SiloAddress? Place(
        AcceptorAddress acceptor,
        SlotSet before,
        SlotSet after,
        AcceptorPlacementPolicy policy,
        IReadOnlyList<LabelledSilo> silos)
    {
        if (policy == AcceptorPlacementPolicy.Strict || before == after || before.Count != after.Count
            || silos.Count > before.Count || silos.Any(silo => silo.Slot == acceptor.Slot))
        {
            return Place(acceptor, before.Union(after), policy, silos);
        }

        var leaves = int.TrailingZeroCount(before.Except(after).Bits);
        var joins = int.TrailingZeroCount(after.Except(before).Bits);
        return Place(
            acceptor.Slot == joins ? acceptor with { Slot = leaves } : acceptor,
            before,
            policy,
            [.. silos.Select(silo => silo.Slot == joins ? silo with { Slot = leaves } : silo)]);
    }

    private SiloAddress? Compute(AcceptorAddress acceptor, Configuration? configuration)
    {
        // The store of a node is gone with its silo, so no other silo stands in for it. But the nodes may all belong to
        // another Orleans cluster. This one then needs acceptor grains of its own, for the notices.
        var silos = Silos();
        var policy = Nodes.Contains(acceptor.Slot) && silos.Any(static silo => silo.Slot is not null)
            ? AcceptorPlacementPolicy.Strict
            : options.Value.Placement;
        return configuration is { Map: null, Halves: [var before, var after] }
            ? Place(acceptor, before.Slots, after.Slots, policy, silos)
            : Place(acceptor, All, policy, silos);
    }

    private static SiloAddress? Best(IEnumerable<LabelledSilo> silos, AcceptorAddress acceptor) =>
        silos.Select(silo => silo.Address).MaxBy(address => (Weight(address, acceptor), address.ToString()));

    /// <summary>The rendezvous hash. Every silo computes the same.</summary>
    private static uint Weight(SiloAddress silo, AcceptorAddress acceptor) =>
        StableHash.ComputeHash(Encoding.UTF8.GetBytes($"{silo} {acceptor}"));

    /// <summary>The silos of acceptors, and what they were computed from.</summary>
    private sealed record Places(ClusterMembershipSnapshot Members, ClusterManifest Manifest, Configuration? Slots)
    {
        public ConcurrentDictionary<AcceptorAddress, SiloAddress?> Silos { get; } = new();
    }
}
