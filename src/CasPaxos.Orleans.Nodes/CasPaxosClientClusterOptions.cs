using CasPaxos.Grpc;

namespace CasPaxos.Orleans;

/// <summary>
/// The settings of a client of a cluster that stores its own state: section <c>CasPaxos:Cluster</c>.
/// </summary>
public sealed class CasPaxosClientClusterOptions
{
    /// <summary>
    /// The addresses of some or all nodes, such as <c>http://db0:7070</c>, in any order. At least one of them must
    /// answer.
    /// </summary>
    public IList<string> Nodes { get; } = [];

    /// <summary>
    /// One or two secrets from <see cref="CasPaxosClusterOptions.ClientSecrets"/> of the nodes. None if
    /// <see cref="Tls"/> has a certificate.
    /// </summary>
    [Redact]
    public IList<string> ClientSecrets { get; } = [];

    /// <summary>Encrypts the connections to nodes. Default null: no encryption. From code only.</summary>
    public NodeTls? Tls { get; set; }

    /// <summary>
    /// How long the start of the client waits for a node that knows a gateway; 0 for a single attempt. Default 30 s; 0
    /// to 1 h.
    /// </summary>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The zone or region of this client, as in <see cref="CasPaxosClusterOptions.Zone"/> of the silos. The client uses
    /// only the gateways of that zone while one of them answers. Default null: it uses all gateways.
    /// </summary>
    public string? Zone { get; set; }

    /// <summary>Returns the settings of the connections to nodes.</summary>
    /// <param name="secrets">
    /// Returns the current <see cref="ClientSecrets"/>. It is called at the start of each session.
    /// </param>
    internal PeerOptions ToPeerOptions(Func<IReadOnlyList<string>> secrets) => new()
    {
        Security = new NodeSecurity { Secrets = ClientSecrets.Count == 0 ? null : secrets, Tls = Tls },
    };
}
