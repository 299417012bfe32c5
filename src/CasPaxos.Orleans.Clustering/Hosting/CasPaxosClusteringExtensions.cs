using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Failover;
using CasPaxos.Orleans.Validation;
using CasPaxos.Orleans.Zones;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.GrainDirectory;
using Orleans.Messaging;
using Orleans.Providers;

[assembly: RegisterProvider("CasPaxos", "Clustering", "Silo", typeof(CasPaxosClusteringProvider))]
[assembly: RegisterProvider("CasPaxos", "Clustering", "Client", typeof(CasPaxosClusteringProvider))]
[assembly: RegisterProvider("CasPaxos", "GrainDirectory", "Client", typeof(CasPaxosSiloProvider))]
[assembly: RegisterProvider("CasPaxos", "GrainStorage", "Client", typeof(CasPaxosSiloProvider))]
[assembly: RegisterProvider("CasPaxos", "Reminders", "Client", typeof(CasPaxosSiloProvider))]

namespace Orleans.Hosting;

/// <summary>Adds Orleans clustering in registers to silos and clients.</summary>
public static class CasPaxosClusteringExtensions
{
    /// <summary>
    /// Stores the cluster's membership in registers, which survives the loss of a minority of their databases. The silo
    /// accesses the databases directly, so the membership does not depend on other silos.
    /// </summary>
    /// <param name="builder">The silo.</param>
    /// <param name="configure">Sets options, at least the databases.</param>
    /// <remarks>
    /// The keys of the registers begin with <c>membership/</c>. Applications that share the databases must not use
    /// them. The start of a silo fails with <see cref="RegisterGrainUnavailableException"/> if no quorum of the
    /// databases answers within <see cref="DirectRegisterOptions.StartTimeout"/>, and with
    /// <see cref="OrleansConfigurationException"/> if an option is invalid.
    /// </remarks>
    public static ISiloBuilder UseCasPaxosClustering(
        this ISiloBuilder builder, Action<CasPaxosClusteringOptions> configure) =>
        builder.UseCasPaxosClustering(options => options.Configure(configure));

    /// <summary>Does the same with options from a section such as <c>Orleans:Clustering</c>.</summary>
    public static ISiloBuilder UseCasPaxosClustering(this ISiloBuilder builder, IConfiguration section) =>
        builder.UseCasPaxosClustering(options => options.Configure(section.BindDatabases));

    /// <summary>Does the same with options that depend on services.</summary>
    public static ISiloBuilder UseCasPaxosClustering(
        this ISiloBuilder builder, Action<OptionsBuilder<CasPaxosClusteringOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        AddOptions(builder.Services, configure);
        ProviderHosts.AddTo(builder.Services);
        builder.Services.AddSingleton(Connect);
        builder.Services.AddSingleton(Make);
        FailoverHosting.AddToSilo(builder.Services);
        CallerZonePlacement.AddTo(builder.Services);
        builder.Services.PostConfigure<CasPaxosClusteringOptions>(
            options => WarnOfDirectory(options, builder.Services));
        return builder;
    }

    /// <summary>Finds the gateways of a cluster whose membership is in registers.</summary>
    /// <param name="builder">The client.</param>
    /// <param name="configure">Sets options, at least the databases.</param>
    /// <remarks>
    /// The client only reads, so its login needs no right to write. While no quorum answers, a connected client keeps
    /// the gateways that it knows, and a new one does not start.
    /// </remarks>
    public static IClientBuilder UseCasPaxosClustering(
        this IClientBuilder builder, Action<CasPaxosClusteringOptions> configure) =>
        builder.UseCasPaxosClustering(options => options.Configure(configure));

    /// <summary>Does the same with options from a section such as <c>Orleans:Clustering</c>.</summary>
    public static IClientBuilder UseCasPaxosClustering(this IClientBuilder builder, IConfiguration section) =>
        builder.UseCasPaxosClustering(options => options.Configure(section.BindDatabases));

    /// <summary>Does the same with options that depend on services.</summary>
    public static IClientBuilder UseCasPaxosClustering(
        this IClientBuilder builder, Action<OptionsBuilder<CasPaxosClusteringOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        AddOptions(builder.Services, configure);
        FailoverHosting.AddToClient(builder.Services);
        builder.Services.AddOptions<GatewayOptions>().PostConfigure<IOptions<CasPaxosClusteringOptions>>(
            (gateways, clustering) => gateways.GatewayListRefreshPeriod =
                clustering.Value.GatewayRefreshPeriod ?? gateways.GatewayListRefreshPeriod);
        builder.Services.AddSingleton<IGatewayListProvider, CasPaxosGatewayList>();
        return builder;
    }

    private static void WarnOfDirectory(CasPaxosClusteringOptions options, IServiceCollection services)
    {
        // Nodes choose the directory themselves.
        if (options.PlaceGrainsInCallerZone && !services.Any(static one => one.ServiceType == typeof(INodeSlots)
            || (one.ServiceType == typeof(IGrainDirectory)
                && one.ServiceKey is GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY)))
        {
            SettingsWarnings.Add(
                options,
                "PlaceGrainsInCallerZone is true, but Orleans' own grain directory spreads over the silos of all " +
                "zones, so the loss of one zone fails calls in the others. Stop all silos, and add " +
                "UseCasPaxosGrainDirectoryAsDefault.");
        }
    }

    private static CasPaxosMembershipTable Make(IServiceProvider services) => new(
        services.GetRequiredService<ServiceMembership>().Registers,
        services.GetRequiredService<IOptions<ClusterOptions>>().Value,
        services.GetRequiredService<IOptions<CasPaxosClusteringOptions>>().Value.TimeLimit,
        services.GetRequiredService<ILogger<CasPaxosMembershipTable>>(),
        services.GetService<ILocalSiloDetails>()?.SiloAddress)
    {
        // Resolved late, because the guard needs Orleans' membership, which needs this table.
        Guard = (eviction, stop) => services.GetRequiredService<EvictionGuard>().TryEvictAsync(eviction, stop),
        Zone = ZoneName.NumberOf(services.GetRequiredService<IOptions<CasPaxosClusteringOptions>>().Value.Zone),
    };

    private static ServiceMembership Connect(IServiceProvider services)
    {
        var options = services.GetRequiredService<IOptions<CasPaxosClusteringOptions>>().Value;
        var cluster = services.GetRequiredService<IOptions<ClusterOptions>>().Value;
        var own = options.ToHostOptions("clustering") with
        {
            ErasePrefix = new MembershipKeys(cluster).AlivePrefix,
            EraseInterval = TimeSpan.FromHours(1),
        };
        var membership = services.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value;
        return new ServiceMembership(
            services.GetService<INodeSlots>()?.ConnectMembership(own)
                ?? services.GetRequiredService<ProviderHosts>().Connect(own),
            options.TimeLimit)
        {
            StoredHeartbeatPeriod = membership.IAmAliveTablePublishTimeout,
        };
    }

    private static void AddOptions(
        IServiceCollection services, Action<OptionsBuilder<CasPaxosClusteringOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        configure(services.AddProviderOptions<CasPaxosClusteringOptions, CasPaxosClusteringOptions.Validator>());
    }
}

/// <summary>
/// Adds the clustering of the configuration, for <c>Orleans:Clustering:ProviderType</c> = <c>CasPaxos</c>.
/// </summary>
internal sealed class CasPaxosClusteringProvider : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        if (builder.AddRegistersOf(configurationSection))
        {
            builder.Services.Configure<CasPaxosClusteringOptions>(configurationSection.BindDatabases);
        }
        else
        {
            builder.UseCasPaxosClustering(configurationSection);
        }
    }

    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        var cluster = builder.Configuration.GetSection(ProviderSections.Cluster);
        if (configurationSection.NamesDatabases() || !cluster.Exists())
        {
            builder.UseCasPaxosClustering(configurationSection);
        }
        else
        {
            ProviderSections.FindCluster<IClientBuilder>(configurationSection)
                .Configure(builder, name, configurationSection);
        }
    }
}

/// <summary>Lets a client have the settings of a silo. Orleans would refuse the providers of silos.</summary>
internal sealed class CasPaxosSiloProvider : IProviderBuilder<IClientBuilder>
{
    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection)
    {
    }
}
