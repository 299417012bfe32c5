using System.Net.Security;
using CasPaxos.AdoNet;
using CasPaxos.Changes;
using CasPaxos.Grpc;
using CasPaxos.Orleans;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Maintenance;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Npgsql;
using Orleans.Configuration;

namespace CasPaxos.Client;

/// <summary>Uses the registers through silos.</summary>
internal sealed class SiloService : IRegisterService
{
    private readonly IHost _host;
    private readonly GrainRegisterClient _registers;
    private readonly TimeSpan _timeout;

    private SiloService(IHost host, ConnectionSettings.Silos settings)
    {
        _host = host;
        _timeout = settings.Timeout;
        _registers = new GrainRegisterClient(
            host.Services.GetRequiredService<IClusterClient>(),
            new GrainRegisterClientOptions { Timeout = settings.Timeout, Token = settings.Token });
    }

    public IRegisterClient Registers => _registers;

    public IReadOnlyList<string> Warnings => [];

    /// <exception cref="CommandFailedException">No gateway answers, or they belong to another cluster.</exception>
    public static async Task<SiloService> ConnectAsync(
        ConnectionSettings.Silos settings, CancellationToken cancellationToken)
    {
        var known = settings.Nodes is { } nodes
            ? await AskNodesAsync(nodes, settings, cancellationToken)
            : settings.Gateways;
        var gateways = known.Count > 0
            ? await GatewayProbe.FindAsync(known, settings, cancellationToken)
            : [];
        return await ConnectAsync(settings, gateways, settings.ClusterIds, cancellationToken);
    }

    /// <summary>Connects with the first id that the gateways accept. They do not tell their own.</summary>
    private static async Task<SiloService> ConnectAsync(
        ConnectionSettings.Silos settings,
        IReadOnlyList<Gateway> gateways,
        string[] clusterIds,
        CancellationToken cancellationToken)
    {
        var failures = new ConnectFailures(patient: gateways.Count == 0);
        var host = Build(settings with { ClusterId = clusterIds[0] }, gateways, failures);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(gateways.Count > 0 ? settings.Patience.Session : settings.Patience.Dial);
        try
        {
            // Orleans does not check the token everywhere while it connects.
            await host.StartAsync(deadline.Token).WaitAsync(deadline.Token);
            return new SiloService(host, settings);
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
        {
            host.Dispose();
            var isRefused = gateways.Count > 0 && failure is not OperationCanceledException;
            if (isRefused && clusterIds.Length > 1)
            {
                return await ConnectAsync(settings, gateways, clusterIds[1..], cancellationToken);
            }

            var reason = failure is OperationCanceledException
                ? failures.Last ?? "no answer in time"
                : CommandRunner.Sentence(failure.GetBaseException());
            var tried = gateways.Count > 0
                ? string.Join(", ", gateways.Select(gateway => gateway.EndPoint))
                : "the membership table, or to a gateway that it names";
            var start = settings.Origin is ConnectionOrigin.Assumed
                ? " 'caspaxos-silo local' starts a cluster that needs none of these options."
                : "";
            throw new CommandFailedException(
                ExitCodes.Failed,
                $"Cannot connect to {tried} ({settings.Origin.Why}): {reason}{failures.Certificate}\n" +
                $"{AdviseOnIds(settings, isRefused)} --verbose shows more.{start}");
        }
    }

    public async Task<Outcome.Unavailable?> LearnPositionAsync(RegisterKey key, CancellationToken cancellationToken) =>
        await Registers.ExecuteAsync(
            key,
            new Operation(new OperationId(Guid.NewGuid()), new Change.Read()),
            _timeout,
            cancellationToken) as Outcome.Unavailable;

    public Task<ServiceStatus> StatusAsync(CancellationToken cancellationToken) =>
        _registers.StatusAsync(cancellationToken);

    public Task<ClusterSurvey> SurveyAsync(CancellationToken cancellationToken) =>
        _registers.SurveyAsync(cancellationToken);

    /// <summary>Says why some silo cannot reach a store; null if all can.</summary>
    public Task<string?> ProbeAsync(string address, CancellationToken cancellationToken) =>
        _registers.ProbeAsync(address, cancellationToken);

    public async ValueTask DisposeAsync()
    {
        // The silo also notices that the connection is closed. So limit the time for an orderly end.
        using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(500));
        try
        {
            await _host.StopAsync(limit.Token).WaitAsync(limit.Token);
        }
        catch (OperationCanceledException)
        {
            return; // The end of the process closes the rest.
        }

        _host.Dispose();
    }

    private static string AdviseOnIds(ConnectionSettings.Silos settings, bool isRefused) =>
        isRefused && !settings.HasClusterId
            ? "A gateway closes the connection of a client with another cluster id. If that of the silos is not " +
                $"'{string.Join("' or '", settings.ClusterIds)}', name it with --cluster-id. Check the TLS options too."
            : $"Check that --cluster-id '{settings.ClusterId}', --service-id '{settings.ServiceId}' and the TLS " +
                "options are the same as those of the silos. In caspaxos-silo, both ids default to 'caspaxos'.";

    /// <summary>Asks all nodes at the same time for the gateways. One answer is enough.</summary>
    private static async Task<IReadOnlyList<string>> AskNodesAsync(
        NodeAccess nodes, ConnectionSettings.Silos settings, CancellationToken cancellationToken)
    {
        try
        {
            using var client = new GatewayClient(nodes.Addresses, nodes.Options);
            string? problem = null;
            foreach (var clusterId in settings.HasClusterId ? settings.ClusterIds : [""])
            {
                var cluster = new OrleansIds(settings.ServiceId, clusterId);
                var found = await client.FindAsync(cluster, cancellationToken);
                if (found.Uris.Count > 0)
                {
                    return [.. found.Uris.Select(gateway => $"{gateway.Host}:{gateway.Port}")];
                }

                problem = found.ExplainOther(cluster) is { } other
                    ? $"{other} The options are --cluster-id and --service-id."
                    : null;
            }

            throw new CommandFailedException(
                ExitCodes.Failed,
                problem ?? "The nodes know no gateway. No silo runs, or none has a port for clients.");
        }
        catch (AcceptorUnavailableException failure)
        {
            var instead = failure.InnerException is NotSupportedException
                ? " Without a client secret, use --gateway instead of --nodes, or --direct with the cluster secret."
                : "";
            throw new CommandFailedException(ExitCodes.Failed, $"{CommandRunner.Sentence(failure)}{instead}");
        }
    }

    private static IHost Build(
        ConnectionSettings.Silos settings, IReadOnlyList<Gateway> gateways, ConnectFailures failures)
    {
        // Use an empty builder, so that neither files in the current folder nor the environment configure this client.
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Logging.ClearProviders();
        if (settings.Verbose)
        {
            builder.Logging.AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        }

        builder.UseOrleansClient(client =>
        {
            client.Configure<ClusterOptions>(cluster =>
            {
                cluster.ClusterId = settings.ClusterId;
                cluster.ServiceId = settings.ServiceId;
            });
            client.Configure<ClientMessagingOptions>(messaging =>
            {
                // The service itself answers in time. This limit applies if the silo has died.
                messaging.ResponseTimeout = settings.Timeout + TimeSpan.FromSeconds(2);

                // Wait for the outcome of a cancelled operation, which says whether it may have been applied.
                messaging.WaitForCancellationAcknowledgement = true;
            });
            client.Configure<ConnectionOptions>(connection =>
            {
                connection.OpenConnectionTimeout = settings.Patience.Session;
                connection.ConnectionRetryDelay = TimeSpan.FromMilliseconds(200);
            });
            client.UseConnectionRetryFilter(failures);
            AddClustering(client, settings, gateways);
            if (settings.Tls is { } tls)
            {
                AddTls(client, tls, gateways, failures);
            }
        });
        // This program handles Ctrl-C itself, because it may have to report an outcome.
        builder.Services.RemoveAll<IHostLifetime>();
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        return builder.Build();
    }

    private static void AddClustering(
        IClientBuilder client, ConnectionSettings.Silos settings, IReadOnlyList<Gateway> gateways)
    {
        if (settings.Databases.Count > 0)
        {
            string[] databases = [.. settings.Databases.Select(static database =>
                ConnectionInvariant.Split(database) is (null, var text) ? Parse(text).ConnectionString : database)];
            client.UseCasPaxosClustering(options =>
            {
                foreach (var database in databases)
                {
                    options.ConnectionStrings.Add(database);
                }

                options.StartTimeout = TimeSpan.Zero; // The whole connection attempt is repeated instead.
                options.AllowSharedServer = settings.AllowSharedServer;
            });
            return;
        }

        if (settings.Clustering is not { } connectionString)
        {
            client.UseStaticClustering([.. gateways.Select(gateway => gateway.EndPoint)]);
            return;
        }

        var membership = Parse(connectionString);
        membership.Timeout = (int)settings.Patience.Dial.TotalSeconds;
        client.UseAdoNetClustering(options =>
        {
            options.Invariant = "Npgsql";
            options.ConnectionString = membership.ConnectionString;
        });
    }

    private static NpgsqlConnectionStringBuilder Parse(string connectionString)
    {
        try
        {
            return Connections.Read(connectionString);
        }
        catch (Exception failure) when (ConnectionKeywords.IsUnreadable(failure))
        {
            // Leave out the cause, because its message may quote a password in the connection string.
            throw CommandFailedException.Usage(
                $"The clustering connection string cannot be read: {Connections.Explain(connectionString)}.");
        }
    }

    private static void AddTls(
        IClientBuilder client, TlsSettings tls, IReadOnlyList<Gateway> gateways, ConnectFailures failures) =>
        client.UseTls(options =>
        {
            options.RemoteCertificateValidation = (certificate, chain, errors) =>
            {
                // Orleans reports only that the connection was closed, and a gateway does not say why it refuses.
                var problem = tls.FindProblem(certificate, chain, errors);
                failures.Certificate = problem is not null ? $" The gateway's certificate is refused: {problem}."
                    : tls.Files.Certificate is null ? " The gateway may require --tls-certificate."
                    : tls.Files.Current.FindKnownProblem() is { } own
                        ? $" The gateway probably refuses the certificate of this client: {own}."
                        : null;
                return problem is null;
            };
            options.OnAuthenticateAsClient = (connection, authentication) =>
            {
                tls.Files.ApplyTo((SslClientAuthenticationOptions)authentication.SslClientAuthenticationOptions);
                var endPoint = connection.RemoteEndPoint as System.Net.IPEndPoint;
                authentication.TargetHost = tls.Host
                    ?? gateways.FirstOrDefault(gateway => gateway.EndPoint.Equals(endPoint))?.Host
                    ?? endPoint?.Address.ToString()
                    ?? "localhost";
            };
        });

    /// <summary>
    /// Retries connections, and remembers the last failure. Gateways that were found to listen get only one more
    /// attempt, since they have refused this client. Gateways from a membership table may have died long ago, so the
    /// others are tried until the timeout.
    /// </summary>
    private sealed class ConnectFailures(bool patient) : IClientConnectionRetryFilter
    {
        private int _tries;

        public string? Last { get; private set; }

        /// <summary>A sentence about a certificate that may be the cause; null if there is none.</summary>
        public string? Certificate { get; set; }

        public async Task<bool> ShouldRetryConnectionAttempt(Exception exception, CancellationToken cancellationToken)
        {
            Last = CommandRunner.Sentence(exception.GetBaseException());
            await Task.Delay(TimeSpan.FromMilliseconds(200), cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return (patient || ++_tries < 2) && !cancellationToken.IsCancellationRequested;
        }
    }

    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
