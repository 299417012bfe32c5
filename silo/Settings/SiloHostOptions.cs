namespace CasPaxos.Silo;

/// <summary>
/// Settings of this process; section <c>Silo</c>. Those of the registers are in section <c>CasPaxos</c>.
/// </summary>
public sealed class SiloHostOptions
{
    /// <summary>The name of the configuration section.</summary>
    public const string Section = "Silo";

    /// <summary>The port for other silos. Default 11111; 1 to 65535.</summary>
    public int SiloPort { get; set; } = 11_111;

    /// <summary>The port for Orleans clients. Default 30000; 1 to 65535, or 0 for no gateway.</summary>
    public int GatewayPort { get; set; } = 30_000;

    /// <summary>
    /// The IPv4 or IPv6 address where other silos and clients reach this silo. It listens only there, unless
    /// <see cref="ListenOnAnyAddress"/> is set. Default 127.0.0.1.
    /// </summary>
    public string AdvertisedIPAddress { get; set; } = "127.0.0.1";

    /// <summary>
    /// True if the silo listens for silos and clients on all IPv4 and IPv6 addresses of the machine. Needed behind a
    /// network address translation. Default false.
    /// </summary>
    public bool ListenOnAnyAddress { get; set; }

    /// <summary>The id of the Orleans cluster; the same for all silos and clients. Default <c>caspaxos</c>.</summary>
    public string ClusterId { get; set; } = "caspaxos";

    /// <summary>The id of the Orleans service; the same for all silos and clients. Default <c>caspaxos</c>.</summary>
    public string ServiceId { get; set; } = "caspaxos";

    /// <summary>
    /// The name of this silo in status reports. Default null: <c>silo-</c> and the <see cref="SiloPort"/>.
    /// </summary>
    public string? Name { get; set; }

    /// <summary>
    /// Where the membership of the Orleans cluster is stored. Default <see cref="ClusteringKind.Nodes"/> if
    /// <c>CasPaxos:Cluster</c> has nodes or databases, otherwise <see cref="ClusteringKind.Localhost"/>.
    /// </summary>
    public ClusteringKind Clustering { get; set; } = ClusteringKind.Localhost;

    /// <summary>
    /// The database for <see cref="ClusteringKind.AdoNet"/>: a PostgreSQL connection string, the same for all silos.
    /// </summary>
    [Redact]
    public string? ClusteringConnectionString { get; set; }

    /// <summary>
    /// The databases for <see cref="ClusteringKind.CasPaxos"/>: one connection string for each replica, in the same
    /// order on all silos. Default none: the databases of the register service's replicas, if all replicas are in
    /// databases.
    /// </summary>
    [Redact]
    public IList<string> ClusteringDatabases { get; } = [];

    /// <summary>
    /// For <see cref="ClusteringKind.Localhost"/>: the <see cref="SiloPort"/> of the silo that stores the membership.
    /// Default null: this silo. 1 to 65535.
    /// </summary>
    public int? PrimarySiloPort { get; set; }

    /// <summary>
    /// For <see cref="ClusteringKind.CasPaxos"/>: how long a silo may be silent without being evicted. Default null,
    /// which means 15 s; 9 to 60 s. Nodes have this setting in <c>CasPaxos:Cluster</c>.
    /// </summary>
    public TimeSpan? PauseLimit { get; set; }

    /// <summary>
    /// With the clustering <c>CasPaxos</c>: the zone or region of this silo. Clients of that zone prefer its gateway.
    /// Default null. Nodes have this setting in <c>CasPaxos:Cluster</c>.
    /// </summary>
    public string? Zone { get; set; }

    /// <summary>
    /// The time between two probes of a silo by others, and the wait for an answer, until Orleans has measured the
    /// response times. It then uses between half of this value and four times it. Default 5 s; 0.5 s to 1 min.
    /// If this or <see cref="MissedProbesMax"/> is set, they replace <c>PauseLimit</c>.
    /// </summary>
    public TimeSpan ProbeTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The number of successive probes that a silo may miss before the others declare it dead. Default 3; 1 to 100.
    /// </summary>
    public int MissedProbesMax { get; set; } = 3;

    /// <summary>
    /// The address of the HTTP API and the health checks, or several, separated by semicolons. The host <c>*</c> stands
    /// for all addresses of the machine. Default http://127.0.0.1:8080, which only this machine can reach. An
    /// <c>https</c> address uses the certificate of <see cref="Tls"/>. An address that other machines can reach needs
    /// <c>https</c> and rules in <c>CasPaxos:Access</c>, unless <see cref="AllowOpenHttp"/> is set.
    /// </summary>
    public string HttpUrl { get; set; } = "http://127.0.0.1:8080";

    /// <summary>
    /// True allows addresses that other machines can reach without <c>https</c> or without rules in
    /// <c>CasPaxos:Access</c>. Tokens are then sent unencrypted, or everybody on the network can change the registers.
    /// Use it only on a network that nobody else can enter. Default false.
    /// </summary>
    public bool AllowOpenHttp { get; set; }

    /// <summary>
    /// The most connections to the HTTP API at a time. Further ones are closed at once. Each may need memory for a
    /// whole value. Default 1,000; 1 to 100,000.
    /// </summary>
    public int HttpConnectionsMax { get; set; } = 1_000;

    /// <summary>
    /// The most leases that one caller may have from the HTTP API of this silo. Further requests get status 429.
    /// Callers without a name count as one. A restart resets the count. Default 10,000; 1 to 100,000.
    /// </summary>
    public int HttpLeasesMax { get; set; } = 10_000;

    /// <summary>
    /// The most listings by the HTTP API at a time. Further ones are answered with status 429. Default 4; 1 to 1,000.
    /// </summary>
    public int HttpListingsMax { get; set; } = 4;

    /// <summary>
    /// How long a silo that was asked to stop still answers requests. It reports that it is not ready, so that callers
    /// turn to other silos. Default 1 s; 0 to 60 s.
    /// </summary>
    public TimeSpan DrainTime { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long the remaining requests may then take before they are aborted. Default 10 s; above 0, at most 5 min.
    /// </summary>
    public TimeSpan ShutdownTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Encryption of the connections between silos, from clients, and to the HTTP API.</summary>
    public TlsSettings Tls { get; set; } = new();

    /// <summary>
    /// The OTLP endpoint (gRPC) for metrics and traces, such as http://127.0.0.1:4317. Default null: none.
    /// </summary>
    public string? OtlpEndpoint { get; set; }

    /// <summary>
    /// True to serve metrics for Prometheus at <c>/metrics</c>. With access rules, it needs a token. Default false.
    /// </summary>
    public bool Prometheus { get; set; }

    /// <summary>True to serve the web console at <c>/console</c>. Default false.</summary>
    public bool Console { get; set; }

    /// <summary>The name in status reports: <see cref="Name"/>, or its default.</summary>
    public string EffectiveName => string.IsNullOrWhiteSpace(Name) ? $"silo-{SiloPort}" : Name;
}
