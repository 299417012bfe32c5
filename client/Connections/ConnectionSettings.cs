using System.CommandLine;
using CasPaxos.Grpc;
using CasPaxos.Orleans.Validation;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>The connection to the registers. Closed.</summary>
/// <param name="Origin">Why this cluster is used.</param>
/// <param name="Timeout">Longest wait for an answer.</param>
internal closed record ConnectionSettings(ConnectionOrigin Origin, TimeSpan Timeout)
{
    /// <summary>The waits while a connection is made.</summary>
    public ConnectPatience Patience { get; init; } = ConnectPatience.Of(Timeout);

    /// <summary>A direct connection to the acceptors: databases or nodes.</summary>
    /// <param name="Slots">
    /// The address of the node or the connection string of the database of each slot, in any order.
    /// </param>
    /// <param name="Nodes">The nodes among them, with the credentials; null if there are only databases.</param>
    /// <param name="AllowSharedServer">For development: several slots may be on one server.</param>
    /// <param name="Origin">Why this cluster is used.</param>
    /// <param name="Timeout">Longest wait for an answer.</param>
    public sealed record Direct(
        IReadOnlyList<string> Slots,
        NodeAccess? Nodes,
        bool AllowSharedServer,
        ConnectionOrigin Origin,
        TimeSpan Timeout) : ConnectionSettings(Origin, Timeout)
    {
        /// <summary>The cluster that is meant; null for that of most slots.</summary>
        public Guid? ClusterId { get; init; }

        /// <summary>The connection string of a database that joins, whose login may be a new one.</summary>
        public string? Joining { get; init; }

        /// <summary>The slots that are databases.</summary>
        public IEnumerable<string> Databases => Slots.Where(static slot => !NodeAccess.IsAddress(slot));
    }

    /// <summary>A connection through silos.</summary>
    /// <param name="Gateways">Host and port of each gateway; empty if the membership or nodes provide them.</param>
    /// <param name="Nodes">Nodes that provide the gateways; null for none.</param>
    /// <param name="Clustering">Connection string of the membership table; null for none.</param>
    /// <param name="Databases">
    /// The databases with the registers of the membership, one for each slot; empty for none.
    /// </param>
    /// <param name="AllowSharedServer">For development: several of these databases may be on one server.</param>
    /// <param name="ClusterId">The id of the Orleans cluster.</param>
    /// <param name="ServiceId">The id of the Orleans service.</param>
    /// <param name="Token">The token that identifies this client; null for none.</param>
    /// <param name="Tls">The TLS settings; null for connections without encryption.</param>
    /// <param name="Verbose">True to show logs.</param>
    /// <param name="Origin">Why this cluster is used.</param>
    /// <param name="Timeout">Longest wait for an answer.</param>
    public sealed record Silos(
        IReadOnlyList<string> Gateways,
        NodeAccess? Nodes,
        string? Clustering,
        IReadOnlyList<string> Databases,
        bool AllowSharedServer,
        string ClusterId,
        string ServiceId,
        string? Token,
        TlsSettings? Tls,
        bool Verbose,
        ConnectionOrigin Origin,
        TimeSpan Timeout) : ConnectionSettings(Origin, Timeout)
    {
        /// <summary>False if nobody has named the id of the cluster.</summary>
        public bool HasClusterId { get; init; } = true;

        /// <summary>
        /// The ids to try at gateways, in order: the given one as it is and trimmed, or else the default of Orleans and
        /// that of <c>caspaxos-silo</c>.
        /// </summary>
        public string[] ClusterIds => [.. new[] { ClusterId, HasClusterId ? ClusterId.Trim() : "caspaxos" }.Distinct()];
    }

    /// <summary>Reads the options and the environment. If neither names a cluster, reads the context file.</summary>
    /// <param name="gateway">A gateway that replaces the connection of the options; null for none.</param>
    /// <exception cref="CommandFailedException">
    /// The settings contradict each other, one is outside its range, or the context file cannot be used.
    /// </exception>
    public static ConnectionSettings Read(ParseResult parsed, Func<string, string?> environment, string? gateway = null)
    {
        string? Exact(Option<string?> option, string variable) => parsed.GetValue(option) ?? environment(variable);
        string? PathOf(Option<string?> option, string name) =>
            Text(option, name) is { } path ? PathText.Read(path) : null;

        string? Text(Option<string?> option, string variable) => Plain(Exact(option, variable));
        bool Flag(Option<bool> option, string variable) =>
            parsed.GetValue(option) || Plain(environment(variable))?.ToUpperInvariant() is "1" or "TRUE";

        var patience = ConnectPatience.Of(ReadTimeout(parsed, environment));
        var clusterId = Exact(GlobalOptions.ClusterId, "CASPAXOS_CLUSTER_ID");
        var serviceId = Exact(GlobalOptions.ServiceId, "CASPAXOS_SERVICE_ID");
        var (kind, values, origin) = gateway is not null
            ? ("--gateway", [gateway], new ConnectionOrigin.Given("--check-silos on the command line"))
            : Choose(parsed, environment) ?? Default(ConnectionOrigin.Find(clusterId, serviceId, environment));
        var context = (origin as ConnectionOrigin.Context)?.Cluster;
        var tls = TlsSettings.Read(
            new TlsFileOptions
            {
                CertificatePath = PathOf(GlobalOptions.TlsCertificate, "CASPAXOS_TLS_CERTIFICATE"),
                CertificateKeyPath = PathOf(GlobalOptions.TlsKey, "CASPAXOS_TLS_KEY"),
                CertificatePassword = Exact(GlobalOptions.TlsPassword, "CASPAXOS_TLS_PASSWORD")?.TrimEnd('\r', '\n'),
                AuthorityPath = PathOf(GlobalOptions.TlsAuthority, "CASPAXOS_TLS_CA"),
            },
            Flag(GlobalOptions.TlsInsecure, "CASPAXOS_TLS_INSECURE"),
            Text(GlobalOptions.TlsHost, "CASPAXOS_TLS_HOST"));
        string[] addresses = kind == "--nodes" ? values
            : kind == "--direct" ? [.. values.Where(ConnectionText.IsMeantAsAddress)]
            : [];
        var nodes = addresses.Length > 0
            ? NodeAccess.Read(
                addresses, ReadSecret(parsed, GlobalOptions.SecretFile, environment, "SECRET"), tls, patience)
            : null;
        var shared = Flag(GlobalOptions.SharedServer, "CASPAXOS_ALLOW_SHARED_SERVER");
        return kind == "--direct"
            ? new Direct(values, nodes, shared, origin, patience.Answer)
            {
                Patience = patience,
                ClusterId = parsed.GetValue(GlobalOptions.ExpectCluster),
            }
            : gateway is null && parsed.GetValue(GlobalOptions.ExpectCluster) is not null
            ? throw CommandFailedException.Usage("--expect-cluster works only with --direct.")
            : new Silos(
                kind == "--gateway" ? values : [],
                nodes,
                kind == "--clustering-connection" ? values[0] : null,
                kind == "--clustering-database" ? values : [],
                shared,
                clusterId ?? context?.ClusterId ?? "default",
                serviceId ?? context?.ServiceId ?? "default",
                ReadSecret(parsed, GlobalOptions.TokenFile, environment, "TOKEN")?.Trim()
                    ?? (context?.Token is [_, ..] token ? token : null),
                tls,
                parsed.GetValue(GlobalOptions.Verbose),
                origin,
                patience.Answer)
            {
                Patience = patience,
                HasClusterId = (clusterId ?? context?.ClusterId) is not null,
            };
    }

    /// <summary>
    /// Returns the kind of connection on the command line, otherwise that in the environment, otherwise null. Two kinds
    /// at the same time are an error, because they may lead to two different clusters.
    /// </summary>
    private static (string Kind, string[] Values, ConnectionOrigin Origin)? Choose(
        ParseResult parsed, Func<string, string?> environment)
    {
        List<(string Kind, string[] Values, ConnectionOrigin Origin)> given =
        [
            ("--gateway", parsed.GetValue(GlobalOptions.Gateway) ?? [], Option("--gateway")),
            (
                "--clustering-connection",
                parsed.GetValue(GlobalOptions.Clustering) is { } one ? [one] : [],
                Option("--clustering-connection")),
            (
                "--clustering-database",
                parsed.GetValue(GlobalOptions.ClusteringDatabase) ?? [],
                Option("--clustering-database")),
            ("--nodes", SplitList(parsed.GetValue(GlobalOptions.Nodes) ?? ""), Option("--nodes")),
            ("--direct", parsed.GetValue(GlobalOptions.Direct) ?? [], Option("--direct")),
        ];
        given.RemoveAll(way => way.Values.Length == 0);
        if (given.Count == 0)
        {
            given =
            [
                Variable("--gateway", "CASPAXOS_GATEWAYS", SplitList),
                Variable("--clustering-connection", "CASPAXOS_CLUSTERING_CONNECTION", static text => [text]),
                Variable("--clustering-database", "CASPAXOS_CLUSTERING_DATABASES", ConnectionText.Split),
                Variable("--nodes", "CASPAXOS_NODES", SplitList),
                Variable("--direct", "CASPAXOS_DIRECT", ConnectionText.Split),
            ];
            given.RemoveAll(way => way.Values.Length == 0);
        }

        return given switch
        {
            [] => null,
            [var only] => only with { Values = [.. only.Values.SelectMany(value => Split(only.Kind, value.Trim()))] },
            _ => throw CommandFailedException.Usage(
                $"Only one of {string.Join(" and ", given.Select(way => way.Kind))} (or its environment variable) " +
                "can be used at a time."),
        };

        // No address contains a separator, but a connection string may.
        static IEnumerable<string> Split(string kind, string value) =>
            kind == "--gateway" && value.Length > 0 ? SplitList(value)
            : (kind == "--clustering-connection" ? [value] : ConnectionText.SplitIfAllAreSlots(value))
                .SelectMany(static part => NodeAccess.IsAddress(part) ? SplitList(part) : [part]);

        static string[] SplitList(string text) =>
            text.Split([ConnectionText.Separator, ',', ' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries);

        static ConnectionOrigin Option(string name) => new ConnectionOrigin.Given($"{name} on the command line");

        (string, string[], ConnectionOrigin) Variable(string kind, string name, Func<string, string[]> split) => (
            kind,
            Plain(environment(name)) is [_, ..] text ? split(text) : [],
            new ConnectionOrigin.Given($"the variable {name}"));
    }

    /// <summary>Returns the cluster of the context file, otherwise the default gateway of Orleans.</summary>
    private static (string Kind, string[] Values, ConnectionOrigin Origin) Default(ConnectionOrigin origin)
    {
        string[] gateways = origin is ConnectionOrigin.Context { Cluster: var cluster }
            ? [.. cluster.Gateways]
            : [ApplicationChoice.DefaultGateway];
        return ("--gateway", gateways, origin);
    }

    /// <summary>
    /// Reads a secret from a file or the environment, because other users can see command lines. It keeps its line
    /// break, which counts for nodes of older versions. Sessions prove it with and without.
    /// </summary>
    private static string? ReadSecret(
        ParseResult parsed, Option<FileInfo?> option, Func<string, string?> environment, string name)
    {
        var file = parsed.GetValue(option)?.FullName;
        if (file is null && environment($"CASPAXOS_{name}") is { Length: > 0 } secret)
        {
            return secret;
        }

        var what = name.ToLowerInvariant();
        file ??= environment($"CASPAXOS_{name}_FILE")?.Trim();
        try
        {
            return string.IsNullOrEmpty(file) ? null
                : SmallFile.ReadText(PathText.Read(file), SmallFile.SecretBytesMax) is var text
                    && !string.IsNullOrWhiteSpace(text) ? text
                : throw CommandFailedException.Usage($"The {what} file '{file}' is empty.");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw CommandFailedException.Usage($"The {what} file '{file}' cannot be read: {failure.Message}");
        }
    }

    /// <summary>cmd keeps the quotes of <c>set NAME="a|b"</c>.</summary>
    private static string? Plain(string? text) => text is null ? null : Registers.TypedText.Plain(text);

    private static TimeSpan? ReadTimeout(ParseResult parsed, Func<string, string?> environment)
    {
        var seconds = parsed.GetValue(GlobalOptions.Timeout);
        if (seconds is null && environment("CASPAXOS_TIMEOUT") is { Length: > 0 } text)
        {
            seconds = DurationText.ReadIn(TimeSpan.FromSeconds(1), text) ?? throw CommandFailedException.Usage(
                $"CASPAXOS_TIMEOUT must be a number of seconds, or a time such as 30s or 2m, not '{text}'.");
        }

        return seconds switch
        {
            null => null,
            >= 0.001 and <= 600 => TimeSpan.FromSeconds(seconds.Value),
            _ => throw CommandFailedException.Usage("The timeout must be above 0 and at most 600 seconds."),
        };
    }
}
