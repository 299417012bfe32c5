using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration.Overrides;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Creates grain storages that are not services of the silo, for wrappers that cache, encrypt, or keep tenants apart.
/// They need no start and no disposal. <see cref="IGrainStateLister"/> and moves know only storages that were added.
/// </summary>
public static class CasPaxosGrainStorageFactory
{
    /// <summary>Creates a storage with the options that are configured under its name.</summary>
    /// <param name="services">The services of a silo that has the register service, or any CASPaxos provider.</param>
    /// <param name="name">The name of the options, which logs and messages show too.</param>
    /// <exception cref="OrleansConfigurationException">An option is invalid, or needs an added storage.</exception>
    public static IGrainStorage Create(IServiceProvider services, string name)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(name);
        return Create(
            services, name, services.GetRequiredService<IOptionsMonitor<CasPaxosGrainStorageOptions>>().Get(name));
    }

    /// <summary>Creates a storage with the given options, also while the silo runs.</summary>
    /// <param name="services">The services of a silo that has the register service, or any CASPaxos provider.</param>
    /// <param name="name">The name in logs and messages. It does not keep the states of two storages apart.</param>
    /// <param name="options">The options. If they have no serializer, they get the silo's for this name.</param>
    /// <exception cref="OrleansConfigurationException">An option is invalid, or needs an added storage.</exception>
    public static IGrainStorage Create(IServiceProvider services, string name, CasPaxosGrainStorageOptions options)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(options);
        options.GrainStorageSerializer ??= services.GetKeyedService<IGrainStorageSerializer>(name)
            ?? services.GetRequiredService<IGrainStorageSerializer>();
        new TransactionWarnings(services, name).Check(options);
        return FindProblem(services, name, options) is { } problem
            ? throw new OrleansConfigurationException($"The grain storage '{name}' cannot be created. {problem}")
            : Assemble(services, name, options).Storage;
    }

    internal static StorageParts Assemble(
        IServiceProvider services, string name, CasPaxosGrainStorageOptions options) => new(
            name,
            services.GetProviderClusterOptions(name).Value.ServiceId,
            options,
            services.GetService<ProviderHosts>() is { } hosts
                ? hosts.Connect(options.ToOwnHost(name))
                : services.GetRequiredService<IRegisterClient>(),
            new MoveMembers(services),
            services);

    private static string? FindProblem(IServiceProvider services, string name, CasPaxosGrainStorageOptions options)
    {
        var prefix = $"{options.KeyPrefix}/";
        var validator = ActivatorUtilities.CreateInstance<CasPaxosGrainStorageOptionsValidator>(services);
        return options.MovePhase != MovePhase.None
                ? $"Its MovePhase is {options.MovePhase}, but only a storage from AddCasPaxosGrainStorage can move."
            : ExpiryOptions.AreGiven(options)
                ? "It has ExpireAfter or ExpiryRules, but only the states of a storage from AddCasPaxosGrainStorage " +
                    "can expire. Add it that way, and let the wrapper take it from the silo's keyed services."
            : validator.Validate(name, options) is { Failed: true } invalid ? invalid.FailureMessage
            : options.HasDatabases && services.GetService<ProviderHosts>() is null
                ? "It has databases of its own. Add any CASPaxos provider to the silo, which then looks after them."
            : !options.HasDatabases && prefix != ReservedKeys.Grains
                && !services.GetServices<ReservedPrefix>().Any(reserved => reserved.Text == prefix)
                ? $"Clients of the register service could change its states under '{prefix}'. Keep the default " +
                    "KeyPrefix, or reserve this one by adding a storage with it (AddCasPaxosGrainStorage)."
            : null;
    }
}
