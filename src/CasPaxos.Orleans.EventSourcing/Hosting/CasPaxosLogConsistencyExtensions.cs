using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Configuration.Overrides;
using Orleans.EventSourcing;
using Orleans.Providers;
using Orleans.Storage;

namespace Orleans.Hosting;

/// <summary>Adds event sourcing in CASPaxos logs to silos.</summary>
public static class CasPaxosLogConsistencyExtensions
{
    /// <summary>
    /// Adds a provider that stores the events of each <see cref="JournaledGrain{TGrainState}"/> in a log, with
    /// snapshots. It uses the silo's register service, or the databases that its options name.
    /// </summary>
    /// <param name="builder">The silo.</param>
    /// <param name="name">The provider's name, as in <c>[LogConsistencyProvider(ProviderName = "name")]</c>.</param>
    /// <param name="configure">Sets options; null for the defaults.</param>
    /// <remarks>
    /// A silo with invalid options does not start: an <see cref="OrleansConfigurationException"/> names them.
    /// </remarks>
    public static ISiloBuilder AddCasPaxosLogConsistencyProvider(
        this ISiloBuilder builder, string name, Action<CasPaxosLogConsistencyOptions>? configure = null) =>
        builder.AddCasPaxosLogConsistencyProvider(name, options => options.Configure(configure ?? (static _ => { })));

    /// <summary>Does the same with options that depend on services or on the configuration.</summary>
    public static ISiloBuilder AddCasPaxosLogConsistencyProvider(
        this ISiloBuilder builder, string name, Action<OptionsBuilder<CasPaxosLogConsistencyOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentNullException.ThrowIfNull(configure);

        // Orleans adds the services that every provider needs only together with one of its own. Ours replaces it.
        var services = builder.AddLogStorageBasedLogConsistencyProvider(name).Services;
        services.AddKeyedSingleton<ILogViewAdaptorFactory>(name, (provider, _) => Make(provider, name));
        JournalChecks.AddTo(services, name);
        configure(
            services.AddProviderOptions<CasPaxosLogConsistencyOptions, CasPaxosLogConsistencyOptions.Validator>(name));
        services.TryAddEnumerable(ServiceDescriptor.Transient<
            IPostConfigureOptions<CasPaxosLogConsistencyOptions>,
            DefaultStorageProviderSerializerOptionsConfigurator<CasPaxosLogConsistencyOptions>>());
        ProviderHosts.AddTo(services, provider => provider.GetKeyedService<ILogViewAdaptorFactory>(name));
        return builder;
    }

    /// <summary>Adds the provider for journaled grains that name no provider.</summary>
    /// <param name="builder">The silo.</param>
    /// <param name="configure">Sets options; null for the defaults.</param>
    public static ISiloBuilder AddCasPaxosLogConsistencyProviderAsDefault(
        this ISiloBuilder builder, Action<CasPaxosLogConsistencyOptions>? configure = null) =>
        builder.AddCasPaxosLogConsistencyProvider(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configure);

    /// <summary>Does the same with options that depend on services or on the configuration.</summary>
    public static ISiloBuilder AddCasPaxosLogConsistencyProviderAsDefault(
        this ISiloBuilder builder, Action<OptionsBuilder<CasPaxosLogConsistencyOptions>> configure) =>
        builder.AddCasPaxosLogConsistencyProvider(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configure);

    private static EventProvider Make(IServiceProvider services, string name)
    {
        var options = services.GetRequiredService<IOptionsMonitor<CasPaxosLogConsistencyOptions>>().Get(name);
        var own = !options.HasDatabases
            ? null
            : options.ToHostOptions($"event sourcing {name}") with { EraseInterval = TimeSpan.FromMinutes(10) };
        var provider = new EventProvider(
            services.GetProviderClusterOptions(name).Value.ServiceId,
            options,
            services.GetRequiredService<ProviderHosts>().Connect(own),
            services);
        JobRunner.Of(services).Add(services.GetRequiredService<ISiloLifecycle>(), provider.Held.ToJob(name));
        return provider;
    }
}
