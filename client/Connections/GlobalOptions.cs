using System.CommandLine;

namespace CasPaxos.Client;

/// <summary>The options of every command. If one is missing, its environment variable applies.</summary>
internal static class GlobalOptions
{
    public static readonly Option<string[]> Gateway = new("--gateway")
    {
        Description = "The address of a silo's gateway; repeatable. CASPAXOS_GATEWAYS, separated by commas. Default: " +
            "the gateways in the context file, otherwise 127.0.0.1:30000.",
        HelpName = "HOST:PORT",
        Recursive = true,
    };

    public static readonly Option<string?> ClusterId = new("--cluster-id")
    {
        Description = "The id of the Orleans cluster. CASPAXOS_CLUSTER_ID. Default: the id in the context file if " +
            "its gateways are used, otherwise 'default', as in Orleans. If a gateway refuses that, 'caspaxos', as in " +
            "caspaxos-silo.",
        HelpName = "ID",
        Recursive = true,
    };

    public static readonly Option<string?> ServiceId = new("--service-id")
    {
        Description = "The id of the Orleans service. CASPAXOS_SERVICE_ID. Default: the id in the context file if " +
            "its gateways are used, otherwise 'default'.",
        HelpName = "ID",
        Recursive = true,
    };

    public static readonly Option<string?> Clustering = new("--clustering-connection")
    {
        Description = "PostgreSQL connection string of the Orleans membership table, instead of gateways. " +
            "CASPAXOS_CLUSTERING_CONNECTION.",
        HelpName = "STRING",
        Recursive = true,
    };

    public static readonly Option<string[]> ClusteringDatabase = new("--clustering-database")
    {
        Description = "Instead of gateways: the database of a replica whose registers contain the Orleans " +
            "membership. Repeat it for each replica, in order. CASPAXOS_CLUSTERING_DATABASES, separated by |; quoted " +
            "values may contain this character.",
        HelpName = "STRING",
        Recursive = true,
    };

    public static readonly Option<string?> Nodes = new("--nodes")
    {
        Description = "The addresses of some or all nodes, separated by commas, such as http://node0:7070. The nodes " +
            "provide the gateways. CASPAXOS_NODES.",
        HelpName = "ADDRESSES",
        Recursive = true,
    };

    public static readonly Option<string[]> Direct = new("--direct")
    {
        Description = "Connects without silos: the database of a replica, or the address of its node. Repeat " +
            "it for each replica, in order, or separate the replicas by |, as in CASPAXOS_DIRECT. Quoted values may " +
            "contain this character. Commas separate addresses too.",
        HelpName = "STRING",
        Recursive = true,
    };

    public static readonly Option<Guid?> ExpectCluster = new("--expect-cluster")
    {
        Description = "With --direct: uses only stores of the cluster with this id, as 'cluster show' prints it.",
        HelpName = "ID",
        Recursive = true,
    };

    public static readonly Option<FileInfo?> SecretFile = new("--secret-file")
    {
        Description = "A file with the secret that nodes require: the client secret with --nodes, the cluster secret " +
            "with --direct. CASPAXOS_SECRET_FILE, or the secret itself in CASPAXOS_SECRET.",
        HelpName = "FILE",
        Recursive = true,
    };

    public static readonly Option<bool> SharedServer = new("--allow-shared-server")
    {
        Description = "For development, with --direct and --clustering-database: several replicas may be on one " +
            "server. CASPAXOS_ALLOW_SHARED_SERVER.",
        Recursive = true,
    };

    public static readonly Option<FileInfo?> TokenFile = new("--token-file")
    {
        Description = "A file with the token that the silos require. CASPAXOS_TOKEN_FILE, or the token itself in " +
            "CASPAXOS_TOKEN. Default: the token in the context file if its gateways are used.",
        HelpName = "FILE",
        Recursive = true,
    };

    public static readonly Option<string?> TlsCertificate = new("--tls-certificate")
    {
        Description = "Uses TLS with this client certificate, its chain and its key, PFX or PEM. " +
            "CASPAXOS_TLS_CERTIFICATE.",
        HelpName = "FILE",
        Recursive = true,
    };

    public static readonly Option<string?> TlsKey = new("--tls-key")
    {
        Description = "The PEM file with the key, if it is not in the certificate's file. CASPAXOS_TLS_KEY.",
        HelpName = "FILE",
        Recursive = true,
    };

    public static readonly Option<string?> TlsPassword = new("--tls-password")
    {
        Description = "The password of the key. Others can see command lines, so prefer CASPAXOS_TLS_PASSWORD.",
        HelpName = "PASSWORD",
        Recursive = true,
    };

    public static readonly Option<string?> TlsAuthority = new("--tls-ca")
    {
        Description = "Uses TLS, and trusts the authorities in this PEM file, in addition to those of the system. " +
            "CASPAXOS_TLS_CA.",
        HelpName = "FILE",
        Recursive = true,
    };

    public static readonly Option<bool> TlsInsecure = new("--tls-insecure")
    {
        Description = "Uses TLS, but accepts any certificate: for development. CASPAXOS_TLS_INSECURE=1.",
        Recursive = true,
    };

    public static readonly Option<string?> TlsHost = new("--tls-host")
    {
        Description = "Uses TLS. The gateways' certificates must contain this name. CASPAXOS_TLS_HOST. Default: the " +
            "host of the gateway.",
        HelpName = "NAME",
        Recursive = true,
    };

    public static readonly Option<double?> Timeout = new("--timeout")
    {
        Description = "Longest wait for an answer, and for a connection (at least 4); above 0, at most 600. " +
            "CASPAXOS_TIMEOUT. Default 5, and 20 for a node or a gateway that accepts the connection but is slow.",
        HelpName = "SECONDS",
        Recursive = true,
    };

    public static readonly Option<bool> Json = new("--json")
    {
        Description = "Prints one JSON object.",
        Recursive = true,
    };

    public static readonly Option<bool> Verbose = new("--verbose")
    {
        Description = "Shows the logs of Orleans on standard error.",
        Recursive = true,
    };

    public static IEnumerable<Option> All =>
    [
        Gateway, Nodes, ClusterId, ServiceId, Clustering, ClusteringDatabase, TokenFile, SecretFile, TlsCertificate,
        TlsKey, TlsPassword, TlsAuthority, TlsInsecure, TlsHost, Direct, ExpectCluster, SharedServer, Timeout, Json,
        Verbose,
    ];

    /// <summary>The service that the user has named, for commands that otherwise look at all services.</summary>
    public static string? FindServiceId(CommandContext context) => context.Get(ServiceId) switch
    {
        null => context.ReadVariable("CASPAXOS_SERVICE_ID") is { Length: > 0 } text ? text : null,
        "" => throw CommandFailedException.Usage("--service-id is empty. Name the service, or leave the option out."),
        var named => named,
    };
}
