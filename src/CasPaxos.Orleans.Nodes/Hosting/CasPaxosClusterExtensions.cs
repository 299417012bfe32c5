using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Validation;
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
    /// Stores the whole state of the cluster in registers on its own nodes: membership, grain state, reminders and the
    /// grain directory. The cluster needs no database. This method also adds the register service. To set the options
    /// of the service, call
    /// <see cref="CasPaxosSiloBuilderExtensions.AddCasPaxos(ISiloBuilder, Action{CasPaxosOptions})"/>.
    /// </summary>
    /// <param name="builder">The silo.</param>
    /// <param name="configure">Sets the options. The nodes are required.</param>
    /// <remarks>
    /// <para>
    /// Initialise the cluster once, while all its nodes run: see
    /// <see cref="CasPaxos.Grpc.GrpcCluster.InitializeAsync"/>. The start of a silo waits until the cluster is
    /// initialised and a quorum of the nodes can be used. Only the host limits this time.
    /// </para>
    /// <para>
    /// When a node stops, it continues to serve its slot for 5 s after its silo has left, for 20 s if the other silos
    /// have no quorum without it, and as long as other silos are leaving. The host's shutdown timeout limits this.
    /// </para>
    /// <para>
    /// Streams get a <c>PubSubStore</c> in registers, unless the application adds its own. If options are invalid, the
    /// silo does not start, and an <see cref="OrleansConfigurationException"/> names them.
    /// </para>
    /// </remarks>
    public static ISiloBuilder UseCasPaxosCluster(
        this ISiloBuilder builder, Action<CasPaxosClusterOptions> configure) =>
        builder.UseCasPaxosCluster(options => options.Configure(configure));

    /// <summary>The same with options from a section such as <c>CasPaxos:Cluster</c>.</summary>
    public static ISiloBuilder UseCasPaxosCluster(this ISiloBuilder builder, IConfiguration section) =>
        builder.UseCasPaxosCluster(options => options.BindTo(section));

    /// <summary>The same, with options that need services.</summary>
    public static ISiloBuilder UseCasPaxosCluster(
        this ISiloBuilder builder, Action<OptionsBuilder<CasPaxosClusterOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        var services = builder.Services;
        configure(services.AddProviderOptions<CasPaxosClusterOptions, NodeOptionsValidator>());
        if (services.Any(service => service.ServiceType == typeof(SiloNode)))
        {
            return builder; // The services were added by an earlier call. Only the options are new.
        }

        services.AddSingleton<SiloNode>();
        services.AddSingleton<ICertificateSource, NodeCertificates>();
        services.AddSingleton<INodeSlots>(provider => provider.GetRequiredService<SiloNode>());
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            provider => provider.GetRequiredService<SiloNode>());
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, SiloHeartbeat>();
        services.AddFallbackGrainStorage(ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME);
        return builder
            .AddCasPaxos(options => options.PostConfigure<IOptions<CasPaxosClusterOptions>>(
                static (registers, cluster) => cluster.Value.ApplyTo(registers)))
            .UseCasPaxosClustering(options => options.Configure<IOptions<CasPaxosOptions>>(
                static (clustering, registers) =>
                {
                    clustering.Slots = [.. registers.Value.Slots.SelectMany((slot, number) => slot.Databases(number))];
                    clustering.AllowSharedServer = registers.Value.AllowSharedServer;
                    clustering.ClusterId = registers.Value.ClusterId;
                    clustering.ConfigureDataSource = registers.Value.ConfigureDataSource;
                }))
            .AddCasPaxosGrainStorageAsDefault()
            .UseCasPaxosReminders()
            .UseCasPaxosGrainDirectoryAsDefault();
    }

    /// <summary>
    /// Connects a client to such a cluster. The client asks the nodes for the gateways. This method also adds an
    /// <see cref="CasPaxos.Registers.IRegisterClient"/>.
    /// </summary>
    /// <param name="builder">The client.</param>
    /// <param name="configure">Sets the options. A node and a secret for clients are required.</param>
    /// <remarks>
    /// If no node answers, a connected client continues with the gateways that it knows. The start of a client fails
    /// with <see cref="RegisterGrainUnavailableException"/> if no node knows a gateway within
    /// <see cref="CasPaxosClientClusterOptions.StartTimeout"/>.
    /// </remarks>
    public static IClientBuilder UseCasPaxosCluster(
        this IClientBuilder builder, Action<CasPaxosClientClusterOptions> configure) =>
        builder.UseCasPaxosCluster(options => options.Configure(configure));

    /// <summary>The same with options from a section such as <c>CasPaxos:Cluster</c>.</summary>
    public static IClientBuilder UseCasPaxosCluster(this IClientBuilder builder, IConfiguration section) =>
        builder.UseCasPaxosCluster(options => options.BindTo(section));

    /// <summary>The same, with options that need services.</summary>
    public static IClientBuilder UseCasPaxosCluster(
        this IClientBuilder builder, Action<OptionsBuilder<CasPaxosClientClusterOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        configure(builder.Services.AddProviderOptions<CasPaxosClientClusterOptions, NodeClientOptionsValidator>());
        builder.Services.AddSingleton<IGatewayListProvider, NodeGatewayList>();
        return builder.AddCasPaxos();
    }

    /// <summary>
    /// Sets options from a section, and again when the section changes, so that secrets can be replaced.
    /// </summary>
    private static void BindTo<TOptions>(this OptionsBuilder<TOptions> options, IConfiguration section)
        where TOptions : class
    {
        options.Configure(section.BindTo);
        options.Services.AddSingleton<IOptionsChangeTokenSource<TOptions>>(
            new ConfigurationChangeTokenSource<TOptions>(section));
    }
}
