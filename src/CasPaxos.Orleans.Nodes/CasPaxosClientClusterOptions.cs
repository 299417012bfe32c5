using CasPaxos.Grpc;
using CasPaxos.Registers.Databases;

namespace CasPaxos.Orleans;

/// <summary>The settings of a client of a cluster: section <c>CasPaxos:Cluster</c>.</summary>
public sealed class CasPaxosClientClusterOptions
{
    /// <summary>
    /// The connection strings of the databases that hold the replicas, in the order of the silos. Their login only
    /// needs to read the membership. Set either this or <see cref="Nodes"/>.
    /// </summary>
    [Redact]
    public IList<string> Databases { get; } = [];

    /// <summary>
    /// The addresses of some or all nodes, such as <c>http://db0:7070</c>, in any order. At least one of them must
    /// answer.
    /// </summary>
    [Redact]
    public IList<string> Nodes { get; } = [];

    /// <summary>
    /// One or two secrets from <see cref="CasPaxosClusterOptions.ClientSecrets"/> of the nodes. None if
    /// <see cref="Tls"/> has a certificate, or with <see cref="Databases"/>.
    /// </summary>
    [Redact]
    public IList<string> ClientSecrets { get; } = [];

    /// <summary>Encrypts the connections to nodes. Default null: no encryption. From code only.</summary>
    public NodeTls? Tls { get; set; }

    /// <summary>
    /// How long the start of the client waits for a quorum of the databases, or for a node that knows a gateway; 0 for
    /// a single attempt. Default 30 s; 0 to 1 h.
    /// </summary>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The zone or region of this client, as in <see cref="CasPaxosClusterOptions.Zone"/> of the silos. The client uses
    /// only the gateways of that zone while one of them answers. Default null: it uses all gateways.
    /// </summary>
    public string? Zone { get; set; }

    /// <summary>The nodes to ask for gateways. Without any, the client reads the gateways from the databases.</summary>
    internal IEnumerable<string> Addresses => Nodes.Where(static node => !IsDatabase(node));

    /// <summary>True for a connection string in <see cref="Nodes"/>.</summary>
    internal static bool IsDatabase(string node) => !ReplicaLists.IsAddress(node) && ConnectionForms.IsMeant(node);

    /// <summary>Returns the settings with which the gateways are read from the databases.</summary>
    /// <param name="clustering">What the application has set, such as its data sources. It is changed.</param>
    internal CasPaxosClusteringOptions ApplyTo(CasPaxosClusteringOptions clustering)
    {
        if (!clustering.HasDatabases)
        {
            (Databases.Count > 0 ? Databases : Nodes).ToList().ForEach(clustering.ConnectionStrings.Add);
        }

        clustering.StartTimeout = StartTimeout;
        clustering.Zone = Zone ?? clustering.Zone;
        return clustering;
    }

    /// <summary>Returns the settings of the connections to nodes.</summary>
    /// <param name="secrets">
    /// Returns the current <see cref="ClientSecrets"/>. It is called at the start of each session.
    /// </param>
    internal PeerOptions ToPeerOptions(Func<IReadOnlyList<string>> secrets) => new()
    {
        Security = new NodeSecurity { Secrets = ClientSecrets.Count == 0 ? null : secrets, Tls = Tls },
    };
}
