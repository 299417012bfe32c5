using System.Globalization;
using System.Text;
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
    public static readonly GrainType AcceptorType = GrainType.Create("caspaxos.acceptor");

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
    public static string Of(string address, int position) => IsNode(address)
        ? (StableHash.ComputeHash(Encoding.UTF8.GetBytes(address)) & Bits).ToString("x5", CultureInfo.InvariantCulture)
        : position.ToString(CultureInfo.InvariantCulture);

    /// <summary>True for the address of a node; false for any other store, or for none.</summary>
    public static bool IsNode(string? address) => address?.StartsWith("http", StringComparison.Ordinal) == true;

    /// <summary>Returns a silo's label; null if it has none.</summary>
    /// <param name="acceptor">The properties of the acceptor grain in its manifest.</param>
    public static string? Read(GrainProperties acceptor) => acceptor.Properties.GetValueOrDefault(Property);
}
