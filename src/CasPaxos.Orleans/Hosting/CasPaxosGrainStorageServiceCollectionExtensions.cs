using CasPaxos.Orleans;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Backups;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Rehearsing;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Providers;
using Orleans.Runtime.Hosting;
using Orleans.Storage;

[assembly: RegisterProvider("CasPaxos", "GrainStorage", "Silo", typeof(CasPaxosGrainStorageProviderBuilder))]

namespace Orleans.Hosting;

/// <summary>Adds grain storage in CASPaxos registers to the services of a silo.</summary>
public static class CasPaxosGrainStorageServiceCollectionExtensions
{
    /// <summary>Adds a grain storage that stores states in registers.</summary>
    /// <param name="services">The services of a silo.</param>
    /// <param name="name">The storage's name, as in <c>[PersistentState("state", "name")]</c>.</param>
    /// <param name="configure">Sets options; null for the defaults.</param>
    public static IServiceCollection AddCasPaxosGrainStorage(
        this IServiceCollection services, string name, Action<CasPaxosGrainStorageOptions>? configure = null) =>
        services.AddCasPaxosGrainStorage(name, options => options.Configure(configure ?? (static _ => { })));

    /// <summary>Does the same with options that depend on services.</summary>
    /// <param name="services">The services of a silo.</param>
    /// <param name="name">The storage's name.</param>
    /// <param name="configure">Sets options.</param>
    public static IServiceCollection AddCasPaxosGrainStorage(
        this IServiceCollection services, string name, Action<OptionsBuilder<CasPaxosGrainStorageOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(configure);
        configure(services.AddProviderOptions<CasPaxosGrainStorageOptions, CasPaxosGrainStorageOptionsValidator>(name));
        AddSharedServices(services);
        BackupCoverage.AddTo(services);
        ProviderHosts.AddTo(services, provider => provider.GetKeyedService<IGrainStorage>(name));
        services.AddStorageParts(name, Make);
        services.AddStorageMove(name);
        ExpiryHosting.AddTo(services, name);
        TransactionWarnings.AddTo(services, name);
        services.AddGrainStorage(name, StorageServices.StorageOf);
        AddedProvider.Record<IGrainStorage, CasPaxosGrainStorageOptions>(services, name);
        services.AddSingleton(provider =>
        {
            var options = provider.GetRequiredService<IOptionsMonitor<CasPaxosGrainStorageOptions>>().Get(name);
            return new ReservedPrefix($"{options.KeyPrefix}/") { Expires = ExpiryOptions.AreGiven(options) };
        });
        return services;
    }

    /// <summary>Adds the storage for grains that name no storage.</summary>
    /// <param name="services">The services of a silo.</param>
    /// <param name="configure">Sets options; null for the defaults.</param>
    public static IServiceCollection AddCasPaxosGrainStorageAsDefault(
        this IServiceCollection services, Action<CasPaxosGrainStorageOptions>? configure = null) =>
        services.AddCasPaxosGrainStorage(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configure);

    /// <summary>Does the same with options that depend on services.</summary>
    /// <param name="services">The services of a silo.</param>
    /// <param name="configure">Sets options.</param>
    public static IServiceCollection AddCasPaxosGrainStorageAsDefault(
        this IServiceCollection services, Action<OptionsBuilder<CasPaxosGrainStorageOptions>> configure) =>
        services.AddCasPaxosGrainStorage(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configure);

    /// <summary>
    /// Adds a storage on the register service, with the default options. A storage that the application adds under this
    /// name, earlier or later, takes its place. So this one has no part in the lifecycle: Orleans would find the
    /// application's storage by the name, and start it twice.
    /// </summary>
    internal static void AddFallbackGrainStorage(this IServiceCollection services, string name)
    {
        AddSharedServices(services);
        services.AddStorageParts(name, Make);
        services.TryAddKeyedSingleton(name, (provider, _) => StorageServices.StorageOf(provider, name));
    }

    private static void AddSharedServices(IServiceCollection services)
    {
        ProviderHosts.AddTo(services);
        SubscriptionJson.AddTo(services);
        services.TryAddEnumerable(ServiceDescriptor.Transient<
            IPostConfigureOptions<CasPaxosGrainStorageOptions>,
            DefaultStorageProviderSerializerOptionsConfigurator<CasPaxosGrainStorageOptions>>());
    }

    private static StorageParts Make(IServiceProvider services, string name) => CasPaxosGrainStorageFactory.Assemble(
        services, name, services.GetRequiredService<IOptionsMonitor<CasPaxosGrainStorageOptions>>().Get(name));
}

/// <summary>Adds the storages of the configuration.</summary>
internal sealed class CasPaxosGrainStorageProviderBuilder : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        builder.AddRegistersOf(configurationSection);
        builder.AddCasPaxosGrainStorage(
            name ?? ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME,
            options => options.Configure<IServiceProvider>((settings, services) =>
            {
                configurationSection.BindDatabases(settings);
                if (configurationSection["SerializerKey"] is { Length: > 0 } key)
                {
                    settings.GrainStorageSerializer = services.GetRequiredKeyedService<IGrainStorageSerializer>(key);
                }
            }));
    }
}
