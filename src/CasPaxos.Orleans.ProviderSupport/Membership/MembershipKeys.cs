using Orleans.Configuration;

namespace CasPaxos.Orleans;

/// <summary>
/// The keys of one Orleans cluster: the table, and the heartbeat of each silo. Service and cluster are escaped, so that
/// keys of different clusters never collide.
/// </summary>
internal sealed class MembershipKeys(string serviceId, string clusterId)
{
    private readonly string _table =
        $"{ReservedKeys.Membership}{Uri.EscapeDataString(serviceId)}/{Uri.EscapeDataString(clusterId)}";

    public MembershipKeys(ClusterOptions cluster)
        : this(cluster.ServiceId, cluster.ClusterId)
    {
    }

    /// <summary>The register with all silos and the version.</summary>
    public RegisterKey Table => new(_table);

    /// <summary>The prefix of the keys of <see cref="AliveOf"/>.</summary>
    public string AlivePrefix => AlivePrefixOf(_table);

    /// <summary>Returns the <see cref="AlivePrefix"/> that belongs to the table of any cluster.</summary>
    public static string AlivePrefixOf(string table) => $"{table}/alive/";

    /// <summary>True for the <see cref="Table"/> of any cluster.</summary>
    public static bool IsTable(RegisterKey key) =>
        key.Text.StartsWith(ReservedKeys.Membership, StringComparison.Ordinal) && key.Text.AsSpan().Count('/') == 2;

    /// <summary>Returns the register of a silo's last heartbeat.</summary>
    public RegisterKey AliveOf(SiloAddress silo) => new(AlivePrefix + silo.ToParsableString());

    /// <summary>Returns the silo of a key of <see cref="AliveOf"/>, in the table's format.</summary>
    public string SiloOf(RegisterKey key) => key.Text[AlivePrefix.Length..];
}
