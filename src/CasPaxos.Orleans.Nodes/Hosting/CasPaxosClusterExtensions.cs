using CasPaxos.Grpc.Serving;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Failover;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Validation;
using CasPaxos.Orleans.Zones;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Messaging;
using Orleans.Providers;

namespace Orleans.Hosting;

/// <summary>Configures an Orleans cluster that stores its own state.</summary>
public static class CasPaxosClusterExtensions
{
    /// <summary>
    /// Stores the whole state of the cluster in registers: membership, grain state and reminders. The replicas are in
    /// databases, or on the cluster's own nodes. This method also adds the register service. The section
    /// <c>CasPaxos</c> of the host's configuration applies, with its access rules, and options from code override it.
    /// To set the options of the service in code, call
    /// <see cref="CasPaxosSiloBuilderExtensions.AddCasPaxos(ISiloBuilder, Action{CasPaxosOptions})"/>.
    /// </summary>
    /// <param name="builder">The silo.</param>
    /// <param name="configure">Sets the options. The databases or the nodes are required.</param>
    /// <remarks>
    /// <para>
    /// Initialise the cluster once, while all its nodes run, with <c>caspaxos init</c>. The start of a silo waits until
    /// the cluster is initialised and a quorum of the replicas can be used. Only the host limits this time.
    /// </para>
    /// <para>
    /// When a node stops, it continues to serve its slot for 5 s after its silo has left, for 20 s if the other silos
    /// have no quorum without it, and as long as other silos are leaving. This ends at most 20 s after the host's
    /// shutdown timeout.
    /// </para>
    /// <para>
    /// Streams get a <c>PubSubStore</c> in registers, unless the application adds its own. If options are invalid, the
    /// silo does not start, and an <see cref="OrleansConfigurationException"/> names them.
    /// </para>
    /// </remarks>
    public static ISiloBuilder UseCasPaxosCluster(
        this ISiloBuilder builder, Action<CasPaxosClusterOptions> configure) =>
        builder.UseCasPaxosCluster(options => options.Configure(configure));

    /// <summary>
    /// The same with options from a section such as <c>CasPaxos:Cluster</c>. The settings beside it apply too.
    /// </summary>
    public static ISiloBuilder UseCasPaxosCluster(this ISiloBuilder builder, IConfiguration section) =>
        AddCluster(builder, options => options.BindCluster(section, builder.Configuration))
            .AddCasPaxos(options => options.DefaultToParent(section, builder.Configuration));

    /// <summary>The same, with options that need services.</summary>
    public static ISiloBuilder UseCasPaxosCluster(
        this ISiloBuilder builder, Action<OptionsBuilder<CasPaxosClusterOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        return AddCluster(
            builder,
            options => configure(options.DefaultTo(builder.Configuration, ClusterSections.Path, ClusterSections.Keys)));
    }

    /// <summary>
    /// Adds the replicas and the register service to a cluster that keeps its own membership and grain directory, as
    /// it must while it moves in without a stop. Unlike <c>UseCasPaxosCluster</c>, this adds no provider.
    /// </summary>
    /// <param name="builder">The silo.</param>
    /// <param name="section">A section such as <c>CasPaxos:Cluster</c>. The settings beside it apply too.</param>
    /// <remarks>
    /// The secrets of the cluster protect the nodes, but not the silo port, since old silos do not know them. See
    /// <see cref="CasPaxosOptions.AllowOpenSiloPort"/>.
    /// </remarks>
    public static ISiloBuilder UseCasPaxosNodes(this ISiloBuilder builder, IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddProviderOptions<CasPaxosClusterOptions, NodeOptionsValidator>()
            .PostConfigure(cluster => WarnOfUnused(cluster, builder.Services))
            .BindCluster(section, builder.Configuration);
        return AddNode(builder).AddCasPaxos(options => options.DefaultToParent(section, builder.Configuration));
    }

    private static void WarnOfUnused(CasPaxosClusterOptions cluster, IServiceCollection services)
    {
        if (cluster.GrainDirectory is { } directory && !OwnsMembership(services))
        {
            SettingsWarnings.Add(
                cluster,
                $"The setting GrainDirectory = {directory} has no effect, because UseCasPaxosNodes leaves the " +
                "directory as it is. It applies with UseCasPaxosCluster.");
        }

        if (cluster.PlaceGrainsInCallerZone && !OwnsMembership(services))
        {
            SettingsWarnings.Add(
                cluster,
                "The setting PlaceGrainsInCallerZone has no effect, because UseCasPaxosNodes leaves the directory as " +
                "it is. It applies with UseCasPaxosCluster.");
        }

        if (cluster.PauseLimit != ProbeSettings.PauseLimitDefault && !OwnsMembership(services))
        {
            SettingsWarnings.Add(
                cluster,
                "The setting PauseLimit has no effect, because UseCasPaxosNodes leaves the membership as it is. It " +
                "applies with UseCasPaxosCluster.");
        }
    }

    internal static ISiloBuilder AddNode(ISiloBuilder builder)
    {
        var services = builder.Services;
        if (services.Any(service => service.ServiceType == typeof(SiloNode)))
        {
            return builder;
        }

        services.PostConfigure<CasPaxosClusterOptions>(
            static options => ReplicaLists.ReplaceNulls(options.Nodes, options.Databases));
        services.PostConfigure<CasPaxosClusterOptions>(static options => options.ListSpare());
        services.AddSingleton<SiloNode>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, Healer>();
        services.AddSingleton<IInitStores, NodeInitStores>();
        services.AddSingleton<INodeSurvey, NodeSurvey>();
        StoppableHost.AddTo(services);
        NearStatePlacement.AddTo(services);
        DescriptorReserve.AddTo(services);
        services.AddSingleton<ICertificateSource, NodeCertificates>();
        services.AddSingleton<INodeSlots>(provider => provider.GetRequiredService<SiloNode>());
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            provider => provider.GetRequiredService<SiloNode>());
        services.AddSingleton(ClusterSections.KeepToNodes);
        services.AddSingleton(NodeSetup.Describe).AddSingleton(NodeSetup.DescribePort);
        return builder.AddCasPaxos(options => options.PostConfigure<IOptions<CasPaxosClusterOptions>>(
            (registers, cluster) => cluster.Value.ApplyTo(registers, guardsSilos: OwnsMembership(services))));
    }

    private static bool OwnsMembership(IServiceCollection services) =>
        services.Any(service => service.ImplementationType == typeof(SiloHeartbeat));

    private static ISiloBuilder AddCluster(
        ISiloBuilder builder, Action<OptionsBuilder<CasPaxosClusterOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var services = builder.Services;
        configure(services.AddProviderOptions<CasPaxosClusterOptions, NodeOptionsValidator>());
        if (services.Any(static service => service.ServiceType == typeof(DefaultProviders)))
        {
            return builder; // The services were added by an earlier call. Only the options are new.
        }

        services.AddSingleton(new DefaultProviders());
        return AddMembership(builder).AddCasPaxosGrainStorageAsDefault().UseCasPaxosReminders();
    }

    internal static ISiloBuilder AddMembership(ISiloBuilder builder)
    {
        var services = builder.Services;
        if (OwnsMembership(services))
        {
            return builder;
        }

        AddNode(builder);
        ApplyPauseLimit(services);
        services.AddOptions<CasPaxosClusteringOptions>().PostConfigure<IOptions<CasPaxosClusterOptions>>(
            static (clustering, cluster) =>
            {
                clustering.Zone = ZoneName.Of(cluster.Value.Zone) ?? clustering.Zone;
                clustering.PlaceGrainsInCallerZone |= cluster.Value.PlaceGrainsInCallerZone;
            });
        DefaultDirectory.AddTo(services);
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, SiloHeartbeat>();
        services.AddFallbackGrainStorage(ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME);
        return builder
            .AddCasPaxos(options => options.PostConfigure<IOptions<CasPaxosClusteringOptions>>(
                static (registers, clustering) => registers.ClusterId ??= clustering.Value.ClusterId))
            .UseCasPaxosClustering(options => options.PostConfigure(WarnOfDatabases));
    }

    private static void ApplyPauseLimit(IServiceCollection services)
    {
        services.AddOptions<CasPaxosClusteringOptions>().PostConfigure<IOptions<CasPaxosClusterOptions>>(
            static (clustering, cluster) =>
            {
                if (cluster.Value.PauseLimit != ProbeSettings.PauseLimitDefault)
                {
                    clustering.PauseLimit = cluster.Value.PauseLimit;
                }
            });

        // First, so that the application's own duration wins wherever it sets it.
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<CasPaxosOptions>>(static provider =>
            new ConfigureOptions<CasPaxosOptions>(registers =>
                registers.Coordination.SessionDuration = ProbeSettings.SessionDurationFor(
                    provider.GetRequiredService<IOptions<CasPaxosClusteringOptions>>().Value.PauseLimit))));
    }

    private static void WarnOfDatabases(CasPaxosClusteringOptions clustering)
    {
        if (clustering.HasDatabases || clustering.ConfigureDataSource is not null || clustering.AllowSharedServer
            || clustering.ConnectionsMax != new CasPaxosClusteringOptions().ConnectionsMax)
        {
            SettingsWarnings.Add(
                clustering,
                "The databases in the options of clustering have no effect, nor have the settings of their " +
                "connections, because UseCasPaxosCluster keeps the membership in the replicas of the cluster. " +
                "Remove them.");
        }
    }

    /// <summary>
    /// Connects a client to such a cluster. The client asks the databases or the nodes for the gateways of the Orleans
    /// cluster with its cluster id. This method also adds an <see cref="CasPaxos.Registers.IRegisterClient"/>. The
    /// sections <c>CasPaxos:Cluster</c> and <c>CasPaxos:Client</c> of the host's configuration apply, and options from
    /// code override them.
    /// </summary>
    /// <param name="builder">The client.</param>
    /// <param name="configure">Sets the options: the databases, or a node and a secret for clients.</param>
    /// <remarks>
    /// If no replica answers, a connected client continues with the gateways that it knows. The start of a client fails
    /// with <see cref="RegisterGrainUnavailableException"/> if it gets no answer within
    /// <see cref="CasPaxosClientClusterOptions.StartTimeout"/>.
    /// </remarks>
    public static IClientBuilder UseCasPaxosCluster(
        this IClientBuilder builder, Action<CasPaxosClientClusterOptions> configure) =>
        builder.UseCasPaxosCluster(options => options.Configure(configure));

    /// <summary>
    /// The same with options from a section such as <c>CasPaxos:Cluster</c>. The section <c>Client</c> beside it
    /// applies too.
    /// </summary>
    public static IClientBuilder UseCasPaxosCluster(this IClientBuilder builder, IConfiguration section) =>
        AddClient(builder, options => options.BindCluster(section, builder.Configuration))
            .AddCasPaxos(options => options.DefaultToParent(section, builder.Configuration));

    /// <summary>The same, with options that need services.</summary>
    public static IClientBuilder UseCasPaxosCluster(
        this IClientBuilder builder, Action<OptionsBuilder<CasPaxosClientClusterOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        return AddClient(
            builder,
            options => configure(options.DefaultTo(builder.Configuration, ClusterSections.Path, ClusterSections.Keys)));
    }

    internal static IClientBuilder AddClient(
        IClientBuilder builder, Action<OptionsBuilder<CasPaxosClientClusterOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        configure(builder.Services.AddProviderOptions<CasPaxosClientClusterOptions, NodeClientOptionsValidator>());
        builder.Services.PostConfigure<CasPaxosClientClusterOptions>(
            static options => ReplicaLists.ReplaceNulls(options.Nodes, options.Databases));
        FailoverHosting.AddToClient(builder.Services);
        builder.Services.AddSingleton(CreateGatewayList);
        return builder.AddCasPaxos(options => options.WarnOfUnknown(builder.Configuration));
    }

    private static IGatewayListProvider CreateGatewayList(IServiceProvider services)
    {
        var cluster = services.GetRequiredService<IOptionsMonitor<CasPaxosClientClusterOptions>>().CurrentValue;
        var clustering = services.GetRequiredService<IOptionsFactory<CasPaxosClusteringOptions>>();
        return cluster.Addresses.Any()
            ? ActivatorUtilities.CreateInstance<NodeGatewayList>(services)
            : ActivatorUtilities.CreateInstance<CasPaxosGatewayList>(
                services, Options.Create(cluster.ApplyTo(clustering.Create(Options.DefaultName))));
    }

    /// <summary>Shows that the default storage and the reminders were added.</summary>
    private sealed class DefaultProviders;
}
