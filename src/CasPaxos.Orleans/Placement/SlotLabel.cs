using System.Globalization;
using System.Text;
using CasPaxos.Orleans.Direct;
using CasPaxos.Partitions;
using Microsoft.Extensions.Options;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Placement;

/// <summary>
/// Writes a silo's label into its manifest, as a property of the acceptor grain. So every silo that knows that this one
/// can host acceptors also knows which store is next to it.
/// </summary>
/// <remarks>
/// A manifest never changes, but a store can join the cluster while its silo runs, and get any slot. So the label names
/// the store, and every silo looks for this store in the newest configuration.
/// </remarks>
internal sealed class SlotLabel(IOptions<CasPaxosOptions> options, IServiceProvider services) : IGrainPropertiesProvider
{
    public static readonly GrainType AcceptorType = ManifestLabel.AcceptorType;

    private const string Property = "caspaxos.store";

    // Clients can read manifests. These few bits of a hash distinguish the nodes of a cluster, but fit very many other
    // addresses too, so nobody can find the address from them.
    private const uint Bits = 0xF_FFFF;

    public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        if (grainType == AcceptorType && options.Value.Slot is { } position)
        {
            properties[Property] = Of(options.Value.Slots[position].FindAddress(services, position), position);
        }
    }

    /// <summary>
    /// Returns the label of a silo that is next to a store. A node has the same address everywhere, but silos may reach
    /// a database by different addresses. Its position in the options is the same on every silo.
    /// </summary>
    /// <param name="address">The address of the store, as this silo knows it.</param>
    /// <param name="position">The position of the store in the options of this silo; -1 if it is not there.</param>
    public static string Of(string address, int position) => SlotAddresses.IsNode(address)
        ? (StableHash.ComputeHash(Encoding.UTF8.GetBytes(address)) & Bits).ToString("x5", CultureInfo.InvariantCulture)
        : position.ToString(CultureInfo.InvariantCulture);

    /// <summary>Returns a silo's label; null if it has none.</summary>
    /// <param name="acceptor">The properties of the acceptor grain in its manifest.</param>
    public static string? Read(GrainProperties acceptor) => acceptor.Properties.GetValueOrDefault(Property);
}

/// <summary>Finds the slots of the stores that labels name. While the silo is starting, the options decide.</summary>
internal sealed class SlotLabels(RegisterHost host, IOptions<CasPaxosOptions> options)
{
    private readonly Lazy<string[]> _addresses = new(
        () => [.. options.Value.Slots.Select((slot, position) => slot.FindAddress(host.Services, position))]);

    private volatile Known? _known;

    private Known Current
    {
        get
        {
            var view = host.IsOpen ? host.View : null;
            return _known is { } known && ReferenceEquals(known.View, view) ? known : _known = Find(view);
        }
    }

    /// <summary>Returns the slot; null for no label, or if no member of the newest configuration has it.</summary>
    public int? FindSlot(string? label) =>
        label is not null && Current.Slots.TryGetValue(label, out var found) ? found : null;

    /// <summary>Does the same, but as this silo will once its options name the databases that have joined.</summary>
    public int? FindUpdatedSlot(string? label) =>
        label is not null && Current.Successors.TryGetValue(label, out var found) ? found : FindSlot(label);

    /// <summary>Pairs the labels of databases that have left with the members that the options lack.</summary>
    /// <param name="named">The addresses in the options.</param>
    /// <param name="members">The addresses of the members, by slot.</param>
    internal static Dictionary<string, int> FindSuccessors(string[] named, string?[] members)
    {
        var left = named.Index().Where(one => !SlotAddresses.IsNode(one.Item) && !members.Contains(one.Item));
        var joined = members.Index()
            .Where(one => one.Item is { } address && !SlotAddresses.IsNode(address) && !named.Contains(address));
        return left.Zip(joined).ToDictionary(
            static pair => SlotLabel.Of(pair.First.Item, pair.First.Index), static pair => pair.Second.Index);
    }

    private Known Find(SlotView? view)
    {
        string?[] members = view is null ? [.. _addresses.Value] : [.. AddressesOf(view)];
        var known = new Known(view, [], FindSuccessors(_addresses.Value, members));
        foreach (var (slot, address) in members.Index())
        {
            _ = address is not null
                && known.Slots.TryAdd(SlotLabel.Of(address, Array.IndexOf(_addresses.Value, address)), slot);
        }

        return known;
    }

    /// <summary>If a store is replaced at its own address, the silo there belongs to the new one.</summary>
    private static IEnumerable<string?> AddressesOf(SlotView view) => view.Slots.Select((slot, number) =>
        view.Configuration.After.Contains(number)
        || view.Slots.Count(other => other?.Address == slot?.Address) == 1 ? slot?.Address : null);

    private sealed record Known(SlotView? View, Dictionary<string, int> Slots, Dictionary<string, int> Successors);
}
