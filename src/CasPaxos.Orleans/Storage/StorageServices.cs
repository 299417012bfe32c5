using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Moving;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Metadata;
using Orleans.Providers;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>Adds the services beside a grain storage: its move, the lister and the mover.</summary>
internal static class StorageServices
{
    /// <summary>Adds them for one storage. It can be added twice, and another provider can take its name.</summary>
    public static void AddStorageParts(
        this IServiceCollection services, string name, Func<IServiceProvider, string, StorageParts> make)
    {
        services.TryAddKeyedSingleton(name, (provider, _) => make(provider, name));
        services.TryAddSingleton<SharedStates>();
        LocalActivations.AddTo(services);
        services.TryAddSingleton<IGrainStateLister>(static provider => new GrainStateLister(
            storage => Find(provider, storage), type => GrainTypeOf(provider, type)));
        services.TryAddSingleton<IGrainStateMover>(static provider => new GrainStateMover(
            storage => Find(provider, storage), provider.GetRequiredService<ILogger<GrainStateMover>>()));
    }

    /// <summary>Lets a silo check the phase of a storage when it starts, and not only at the first call.</summary>
    public static void AddStorageMove(this IServiceCollection services, string name) =>
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider => new Move(provider, name));

    public static IGrainStorage StorageOf(IServiceProvider services, string name) =>
        services.GetRequiredKeyedService<StorageParts>(name).Storage;

    private static StorageParts Find(IServiceProvider services, string? storageName)
    {
        var name = storageName ?? ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME;
        return services.GetKeyedService<StorageParts>(name) is { } parts
            && parts.Storage == services.GetKeyedService<IGrainStorage>(name)
            ? parts
            : throw new ArgumentException($"This silo has no CASPaxos grain storage '{name}'.", nameof(storageName));
    }

    private static GrainType GrainTypeOf(IServiceProvider services, Type type) =>
        !type.IsAssignableTo(typeof(IAddressable)) || type.ContainsGenericParameters
        || type is { IsClass: true, IsAbstract: true }
            ? throw new ArgumentException(
                $"{type} is not the class or the interface of a grain, with all its type arguments.", nameof(type))
        : type.IsInterface ? services.GetRequiredService<IGrainFactory>().GetGrain(type, "any").GetGrainId().Type
        : services.GetRequiredService<GrainTypeResolver>().GetGrainType(type);

    private sealed class Move(IServiceProvider services, string name)
        : ILifecycleParticipant<ISiloLifecycle>, IDisposable
    {
        private MoveWatch? _watch;

        public void Participate(ISiloLifecycle lifecycle)
        {
            // The parts of a replaced storage must not be made, or the silo would wait for its databases.
            if (services.GetKeyedService<IGrainStorage>(name) is CasPaxosGrainStorage or MovingGrainStorage)
            {
                var parts = services.GetRequiredKeyedService<StorageParts>(name);
                TransactionAnswers.AddTo(lifecycle, name, parts, JobRunner.Of(services));
                _watch = parts.Watch;
                _watch.Participate(lifecycle);
            }
            else if (services.GetRequiredService<IOptionsMonitor<CasPaxosGrainStorageOptions>>().Get(name).MovePhase
                != MovePhase.None)
            {
                throw new OrleansConfigurationException(
                    $"The grain storage '{name}' has a MovePhase, but another storage was added under its name " +
                    "later. Give the old storage another name, and put that into MoveFrom.");
            }
        }

        public void Dispose() => _watch?.Dispose();
    }
}
