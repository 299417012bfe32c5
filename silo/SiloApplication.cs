using System.Net;
using System.Net.Sockets;
using CasPaxos.Grpc.Serving;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Connections;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Validation;
using CasPaxos.Registers.Databases;
using Microsoft.AspNetCore.HostFiltering;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Configuration.Json;
using Microsoft.Extensions.FileProviders;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Silo;

/// <summary>Builds the process: Orleans, the register service, and HTTP.</summary>
internal static class SiloApplication
{
    /// <summary>
    /// Room for the two keys of a listing, both of the greatest length and with every byte escaped, and for the rest.
    /// </summary>
    private const int RequestLineBytesMax = (2 * 3 * RegisterKey.BytesMax) + 2048;

    /// <summary>Builds the process without starting it.</summary>
    /// <param name="arguments">The arguments after the command: settings.</param>
    /// <param name="configure">Adds to the silo what settings cannot add, such as grain storages. May be null.</param>
    /// <exception cref="SettingsException">Settings are wrong.</exception>
    public static WebApplication Build(IReadOnlyList<string> arguments, Action<ISiloBuilder>? configure = null)
    {
        var builder = CreateBuilder(arguments);
        var options = SiloSettings.Read(builder.Configuration);
        var tls = SiloTls.Load(options.Tls);
        var services = builder.Services;
        services.AddSingleton(options);
        var startLog = new StartLog();
        startLog.Configure(builder.Logging);
        services.AddSingleton(startLog);
        services.AddSingleton(TimeProvider.System);
        services.AddHttpContextAccessor();
        services.AddSingleton<HttpAccess>();
        services.AddSingleton<ClusterApi>();
        services.AddSingleton<CoordinationApi>();
        services.AddSingleton<MaintenanceApi>();
        services.AddSingleton<HttpRegisters>();
        services.AddSingleton(provider =>
            ActivatorUtilities.CreateInstance<RegisterApi>(provider, provider.GetRequiredService<HttpRegisters>()));
        services.AddHealthChecks().AddCasPaxos();
        services.AddHostedService<DrainService>();
        if (options.OtlpEndpoint is not null)
        {
            services.AddHostedService<OtlpExport>();
        }

        if (tls is not null)
        {
            services.AddSingleton<ICertificateSource>(tls);
        }

        services.Configure<HostOptions>(host =>
        {
            host.ShutdownTimeout = options.DrainTime + options.ShutdownTimeout;
            host.ServicesStartConcurrently = true; // HTTP answers probes while the silo waits for its slots.
        });
        AddHttp(builder, options, tls);
        builder.UseOrleans(silo =>
        {
            AddSilo(silo, options, tls, builder.Configuration);
            configure?.Invoke(silo);
        });
        DescriptorReserve.AddTo(services);
        var application = builder.Build();
        var loggers = application.Services.GetRequiredService<ILoggerFactory>();
        SettingsWarnings.Log(options, loggers.CreateLogger(SettingsWarnings.Category));
        tls?.LogTo(loggers);
        Endpoints.Map(application);
        return application;
    }

    /// <summary>Creates a builder with the settings from all sources.</summary>
    /// <exception cref="SettingsException">A settings file cannot be read.</exception>
    public static WebApplicationBuilder CreateBuilder(IReadOnlyList<string> arguments)
    {
        try
        {
            return ReadSources(arguments);
        }
        catch (Exception failure) when (failure is InvalidDataException or IOException or UnauthorizedAccessException)
        {
            throw new SettingsException([SettingsFiles.Explain(failure)]);
        }
    }

    private static WebApplicationBuilder ReadSources(IReadOnlyList<string> arguments)
    {
        SettingsFiles.CheckSizes(AppContext.BaseDirectory);
        var builder = WebApplication.CreateBuilder(new WebApplicationOptions
        {
            Args = SiloSettings.CheckArguments(arguments),
            ContentRootPath = AppContext.BaseDirectory,
        });

        // An appsettings.json in the current folder overrides the one beside the program.
        var here = Path.Combine(Environment.CurrentDirectory, "appsettings.json");
        var sources = builder.Configuration.Sources;
        var last = sources.LastOrDefault(source => source is JsonConfigurationSource);
        if (File.Exists(here) && last is not null)
        {
            // Polls the file for changed access rules. A file watcher would watch all folders below it too.
            var source = new SettingsFileSource(static warning => Console.Error.WriteLine($"Warning: {warning}"))
            {
                FileProvider = new PhysicalFileProvider(Environment.CurrentDirectory)
                {
                    UsePollingFileWatcher = true,
                    UseActivePolling = true,
                },
                Path = Path.GetFileName(here),
                ReloadOnChange = true,
            };
            sources.Insert(sources.IndexOf(last) + 1, source);
        }

        return builder;
    }

    private static void AddHttp(WebApplicationBuilder builder, SiloHostOptions options, SiloTls? tls)
    {
        var addresses = HttpAddress.ReadAll(options.HttpUrl);
        builder.WebHost.UseUrls([.. addresses.Select(address => address.Url)]);
        // The message would be a web page.
        builder.Services.Configure<HostFilteringOptions>(hosts => hosts.IncludeFailureMessage = false);
        if (addresses.All(address => address.IsLoopback))
        {
            // A web page can make a browser on this machine call this address under any host name. "AllowedHosts" adds
            // names.
            builder.Services.PostConfigure<HostFilteringOptions>(hosts => hosts.AllowedHosts =
            [
                "localhost", "127.0.0.1", "[::1]", .. addresses.Select(address => new Uri(address.Url).Host),
                .. hosts.AllowedHosts.Where(host => host != "*"),
            ]);
        }

        builder.Services.AddOptions<KestrelServerOptions>().Configure<IOptions<CasPaxosOptions>>((kestrel, registers) =>
        {
            kestrel.AddServerHeader = false;

            // The API answers if a value is over the limit. Far above it, the server closes the connection without an
            // answer.
            kestrel.Limits.MaxRequestBodySize = (2L * Math.Max(0, registers.Value.ValueBytesMax)) + 65_536;
            kestrel.Limits.MaxRequestLineSize = RequestLineBytesMax;
            kestrel.Limits.MaxConcurrentConnections = options.HttpConnectionsMax;
            kestrel.ConfigureHttpsDefaults(https => tls?.Protect(https));
        });
    }

    private static void AddSilo(
        ISiloBuilder silo, SiloHostOptions options, SiloTls? tls, ConfigurationManager configuration)
    {
        silo.Configure<SiloOptions>(names => names.SiloName = options.EffectiveName);
        silo.Configure<ClusterMembershipOptions>(membership =>
        {
            // Any assignment would override PauseLimit.
            var section = configuration.GetSection(SiloHostOptions.Section);
            if (!string.IsNullOrWhiteSpace(section[nameof(options.ProbeTimeout)])
                || !string.IsNullOrWhiteSpace(section[nameof(options.MissedProbesMax)]))
            {
                membership.ProbeTimeout = options.ProbeTimeout;
                membership.NumMissedProbesLimit = options.MissedProbesMax;
            }
        });
        AddClustering(silo, options, tls, configuration);
        silo.ConfigureEndpoints(IPAddress.Parse(options.AdvertisedIPAddress), options.SiloPort, options.GatewayPort);
        if (options.ListenOnAnyAddress)
        {
            // Orleans' own switch for this listens only on IPv4.
            silo.Configure<EndpointOptions>(endpoints =>
            {
                endpoints.SiloListeningEndpoint = new IPEndPoint(ListenCheck.AnyAddress, options.SiloPort);
                endpoints.GatewayListeningEndpoint =
                    options.GatewayPort == 0 ? null : new IPEndPoint(ListenCheck.AnyAddress, options.GatewayPort);
            });
        }

        tls?.Protect(silo);

        silo.Services.Configure<ConnectionGuardOptions>(guard =>
        {
            guard.OnlyRegisters = true;
            guard.HasSiloCertificates = tls is not null;
        });
        silo.AddCasPaxos(configuration.GetSection(SiloSettings.RegistersSection));
    }

    private static void AddClustering(
        ISiloBuilder silo, SiloHostOptions options, SiloTls? tls, ConfigurationManager configuration)
    {
        if (!string.IsNullOrWhiteSpace(options.Zone) && options.Clustering != ClusteringKind.CasPaxos)
        {
            SettingsWarnings.Add(
                options, "Silo:Zone applies only to the clustering CasPaxos. With nodes, set CasPaxos:Cluster:Zone.");
        }

        switch (options.Clustering)
        {
            case ClusteringKind.CasPaxos:
                var registers = SiloSettings.ReadRegisters(configuration);
                silo.UseCasPaxosClustering(clustering =>
                {
                    foreach (var database in SiloSettings.ClusteringDatabases(options, registers, configuration))
                    {
                        clustering.ConnectionStrings.Add(database);
                    }

                    clustering.ClusterId = options.ClusteringDatabases.Count == 0 ? registers.ClusterId : null;
                    clustering.PauseLimit = options.PauseLimit ?? clustering.PauseLimit;
                    clustering.Zone = options.Zone;
                    clustering.StartTimeout = registers.StartTimeout;
                    clustering.AllowSharedServer = registers.AllowSharedServer;
                });
                break;
            case ClusteringKind.Nodes:
                silo.UseCasPaxosCluster(configuration.GetSection(SiloSettings.ClusterSection));
                silo.Configure<CasPaxosClusterOptions>(cluster => cluster.Tls = SiloSettings.NodeTls(cluster, tls));
                break;
            case ClusteringKind.AdoNet:
                silo.UseAdoNetClustering(clustering =>
                {
                    clustering.Invariant = "Npgsql";
                    clustering.ConnectionString = ConnectionForms.ForDriver(options.ClusteringConnectionString!);
                });
                break;
            default:
                silo.UseLocalhostClustering(
                    options.SiloPort, options.GatewayPort, PrimarySilo(options), options.ServiceId, options.ClusterId);
                break;
        }

        silo.Configure<ClusterOptions>(cluster =>
        {
            cluster.ClusterId = options.ClusterId;
            cluster.ServiceId = options.ServiceId;
        });
    }

    /// <summary>The silo on this machine that stores the membership. Orleans would assume 127.0.0.1.</summary>
    private static IPEndPoint PrimarySilo(SiloHostOptions options)
    {
        var own = IPAddress.Parse(options.AdvertisedIPAddress);
        return options.PrimarySiloPort is not { } port
            ? new IPEndPoint(own, options.SiloPort)
            : new IPEndPoint(own.AddressFamily == AddressFamily.InterNetworkV6 ? own : IPAddress.Loopback, port);
    }
}
