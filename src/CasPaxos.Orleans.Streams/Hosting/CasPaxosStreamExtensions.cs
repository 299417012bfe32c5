using CasPaxos.Orleans;
using CasPaxos.Orleans.Rehearsing;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Orleans.Validation;
using CasPaxos.Registers;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Configuration.Overrides;
using Orleans.Metadata;
using Orleans.Providers;
using Orleans.Runtime.Providers;
using Orleans.Serialization;
using Orleans.Streams;

[assembly: RegisterProvider("CasPaxos", "Streaming", "Silo", typeof(CasPaxosStreamProviderBuilder))]
[assembly: RegisterProvider("CasPaxos", "Streaming", "Client", typeof(CasPaxosStreamProviderBuilder))]

namespace Orleans.Hosting;

/// <summary>Adds durable streams to silos and clients.</summary>
public static class CasPaxosStreamExtensions
{
    /// <summary>The receiver waits for events itself. This pause follows only the first event of a stream.</summary>
    private static readonly TimeSpan AgentPause = TimeSpan.FromMilliseconds(5);

    /// <summary>
    /// Adds a stream provider whose queues are logs in the silo's register service. Subscriptions are stored there too,
    /// unless the application adds a grain storage named <c>PubSubStore</c>, or one with the provider's name.
    /// </summary>
    /// <param name="builder">The silo.</param>
    /// <param name="name">The provider's name, without a slash.</param>
    /// <param name="configure">Sets options; null for the defaults.</param>
    /// <param name="configureOrleans">Sets Orleans' own options, such as those of the pulling agents.</param>
    public static ISiloBuilder AddCasPaxosStreams(
        this ISiloBuilder builder,
        string name,
        Action<CasPaxosStreamOptions>? configure = null,
        Action<ISiloPersistentStreamConfigurator>? configureOrleans = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var services = builder.Services;
        var isNew = Claim(services, name);
        services.AddProviderOptions<CasPaxosStreamOptions, CasPaxosStreamOptions.Validator>(name)
            .Configure(configure ?? (static _ => { }));
        if (isNew)
        {
            AddShared(builder);
            AddProvider(builder, name);
        }

        configureOrleans?.Invoke(new Configurator(name, change => change(services)));
        return builder;
    }

    /// <summary>Lets a client publish and subscribe. It takes all settings from the silos.</summary>
    /// <param name="builder">The client.</param>
    /// <param name="name">The provider's name on the silos.</param>
    /// <param name="configureOrleans">Sets Orleans' own options, such as the kind of subscriptions.</param>
    public static IClientBuilder AddCasPaxosStreams(
        this IClientBuilder builder,
        string name,
        Action<IClusterClientPersistentStreamConfigurator>? configureOrleans = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (Claim(builder.Services, name))
        {
            builder.AddPersistentStreams(name, CreateAdapter, static _ => { });
        }

        if (!builder.Services.Any(static service => service.ImplementationType == typeof(StreamTokenFilter)))
        {
            builder.AddCasPaxos().Services.AddSingleton<IOutgoingGrainCallFilter, StreamTokenFilter>();
        }

        configureOrleans?.Invoke(new Configurator(name, change => change(builder.Services)));
        return builder;
    }

    /// <summary>False if the provider was added before. Only the options are then new.</summary>
    private static bool Claim(IServiceCollection services, string name)
    {
        if (string.IsNullOrWhiteSpace(name) || name.Contains('/', StringComparison.Ordinal) || name.Length > 100)
        {
            throw new ArgumentException(
                $"The name of a stream provider needs 1 to 100 characters without a slash, but is '{name}'.",
                nameof(name));
        }

        var claim = new Added(name);
        var isNew = !services.Any(service => claim.Equals(service.ImplementationInstance));
        services.AddSingleton(claim);
        return isNew;
    }

    private static void AddShared(ISiloBuilder builder)
    {
        var services = builder.Services;
        if (services.Any(static service => service.ServiceType == typeof(QueueMap)))
        {
            return;
        }

        services.AddSingleton<QueueMap>();
        services.AddSingleton<AgentCaches>();
        services.AddSingleton<SiloOutages>().AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            static provider => provider.GetRequiredService<SiloOutages>());
        services.AddSingleton<ImplicitSubscribers>();
        services.AddSingleton<StartAnnouncement>();
        LocalActivations.AddTo(services);
        GrainPresence.AddTo(services);
        SuccessorConnections.AddTo(services);
        OrleansCheck.AddTo(services);
        FilterBypass.AddTo(services);
        services.AddPlacementDirector<QueuePlacement, QueuePlacementDirector>();
        RequiredGrains.AddTo(services, typeof(QueueGrain));
        services.AddFallbackGrainStorage(ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME);
        builder.AddIncomingGrainCallFilter<StreamCallFilter>().AddOutgoingGrainCallFilter<DeliveryFilter>();
        ConsumerFilter.AddTo(builder);
    }

    private static void AddProvider(ISiloBuilder builder, string name)
    {
        var services = builder.Services;
        services.AddKeyedSingleton(name, (provider, _) => new StreamHost(
            new ProviderName(provider.GetProviderClusterOptions(name).Value.ServiceId, name),
            OptionsOf(provider),
            provider.GetService<IRegisterClient>() ?? throw new OrleansConfigurationException(
                $"Stream provider '{name}' has no register service. {ProviderSections.HowToAddService}"),
            provider.GetRequiredService<QueueMap>(),
            provider.GetRequiredService<ILogger<StreamHost>>())
        {
            Cluster = provider.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId,
            HostEnvironment = HostEnvironment.Of(provider),
            BeginsEarliest = provider.GetRequiredService<IOptionsMonitor<StreamPullingAgentOptions>>().Get(name)
                .InitialSubscriptionStartPosition == StreamSubscriptionStartPosition.EarliestAvailable,
            Implicit = provider.GetRequiredService<IOptionsMonitor<StreamPubSubOptions>>().Get(name).PubSubType
                == StreamPubSubType.ExplicitGrainBasedOnly
                ? null
                : provider.GetRequiredService<ImplicitSubscribers>(),
        });
        services.AddKeyedSingleton(
            name, (provider, _) => ActivatorUtilities.CreateInstance<KnownSubscribers>(provider, HostOf(provider)));
        services.AddKeyedSingleton(name, (provider, _) => new StreamAdmin(
            HostOf(provider).Catalog, HostOf(provider).Provider, provider.GetRequiredService<Serializer>()));
        services.AddKeyedSingleton<IJournalCheck>(name, (provider, _) =>
            new QueueCheck(name, OptionsOf(provider), provider.GetRequiredService<Serializer>()));
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider => new TurnRelease(HostOf(provider)));
        services.AddSingleton<IGrainPropertiesProvider>(
            provider => new QueueMap.Label(name, () => OptionsOf(provider).Queues));
        services.TryAddKeyedSingleton<IMessageDeliveryBackoffProvider>(
            name, static (provider, _) => provider.GetRequiredService<SiloOutages>());

        // First, so that the application's own value wins wherever it sets it.
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<StreamPullingAgentOptions>>(
            new ConfigureNamedOptions<StreamPullingAgentOptions>(
                name, static agents => agents.GetQueueMsgsTimerPeriod = AgentPause)));
        builder.AddPersistentStreams(
            name,
            CreateAdapter,
            stream => stream.ConfigurePartitionBalancing((provider, _) => new QueueBalancer(
                HostOf(provider),
                ActivatorUtilities.CreateInstance<GrowthWatch>(provider, HostOf(provider)),
                ActivatorUtilities.CreateInstance<StallWatch>(provider, HostOf(provider)))));

        StreamHost HostOf(IServiceProvider provider) => provider.GetRequiredKeyedService<StreamHost>(name);

        CasPaxosStreamOptions OptionsOf(IServiceProvider provider) =>
            provider.GetRequiredService<IOptionsMonitor<CasPaxosStreamOptions>>().Get(name);
    }

    private static StreamAdapter CreateAdapter(IServiceProvider services, string name) => new(services, name);

    private sealed record Added(string Name);

    private sealed class Configurator(string name, Action<Action<IServiceCollection>> configure)
        : NamedServiceConfigurator(name, configure),
            ISiloPersistentStreamConfigurator,
            IClusterClientPersistentStreamConfigurator;

    /// <summary>Private, or Orleans would add it to every silo that refers to this assembly.</summary>
    [GrainType(TypeName)]
    private sealed class QueueGrain(IServiceProvider services, ILogger<CasPaxos.Orleans.Streaming.QueueGrain> logger)
        : CasPaxos.Orleans.Streaming.QueueGrain(services, logger);
}

/// <summary>Adds the providers of the configuration, for <c>Orleans:Streaming:{name}:ProviderType</c>.</summary>
internal sealed class CasPaxosStreamProviderBuilder : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        builder.AddRegistersOf(configurationSection, canHaveDatabases: false);
        builder.AddCasPaxosStreams(name!, options => configurationSection.BindTo(options, "ProviderType"));
    }

    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.AddCasPaxosStreams(name!);
}
