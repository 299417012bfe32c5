using System.Collections.Immutable;
using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Validation;
using CasPaxos.Postgres;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Storage;

namespace CasPaxos.Orleans.Slots;

/// <summary>
/// Creates the stores of the slots in a silo's options: PostgreSQL databases, grain storages, and nodes.
/// </summary>
internal static class SlotStoreFactory
{
    /// <summary>Creates the store of every slot, without connecting to any of them.</summary>
    /// <param name="services">The silo's services, with its grain storages.</param>
    /// <param name="options">The slots.</param>
    /// <param name="postgres">Limits of the databases.</param>
    /// <param name="storageTimeout">Longest wait for a grain storage.</param>
    /// <exception cref="OrleansConfigurationException">
    /// An option is wrong, or a name or key in it is not registered.
    /// </exception>
    public static ImmutableArray<ISlotStore> Find(
        IServiceProvider services, CasPaxosOptions options, PostgresAcceptorOptions postgres, TimeSpan storageTimeout)
    {
        // The initialisation also calls this, and its options have not been validated yet.
        var wrong = new CasPaxosOptionsValidator(services).Validate(Options.DefaultName, options);
        if (wrong.Failed)
        {
            throw OptionsCheck.ToException(
                [new OptionsValidationException(Options.DefaultName, typeof(CasPaxosOptions), wrong.Failures)]);
        }

        return
        [
            .. options.Slots.Select((slot, number) => slot.IsInGrainStorage
                ? FindStorage(services, slot, number, storageTimeout)
                : slot.Databases(number)[0].FindStore(services, postgres)),
        ];
    }

    /// <summary>Creates the store of a slot in grain storage.</summary>
    public static ISlotStore FindStorage(
        IServiceProvider services, CasPaxosSlotOptions slot, int number, TimeSpan timeout) =>
        new GrainStorageSlotStore(
            new GrainStorageSlotRecords(
                services.GetRequiredKeyedService<IGrainStorage>(slot.GrainStorage), slot.GrainStorage!, number, slot),
            [.. services.GetServices<ISlotStoreCheck>()],
            timeout,
            services.GetRequiredService<ILogger<StorageBackedAcceptor>>());

    /// <summary>Finds the configuration, and opens every slot.</summary>
    /// <exception cref="OrleansConfigurationException">An option is wrong.</exception>
    /// <exception cref="SlotStoreException">
    /// Fewer than a prepare quorum agree on the newest configuration, a store is unfit, or the options do not fit it.
    /// </exception>
    public static async Task<OpenedCluster> OpenAsync(
        IServiceProvider services, CasPaxosOptions options, CancellationToken cancellationToken)
    {
        var postgres = new PostgresAcceptorOptions
        {
            AllowSharedServer = options.AllowSharedServer,
            ConfigureDataSource = options.ConfigureDataSource,
        };
        var stores = Find(services, options, postgres, options.AcceptorTimeout);
        try
        {
            return await ClusterSlots.OpenAsync(
                stores, services.FindStore, options.AllowSharedServer, cancellationToken, options.ClusterId);
        }
        catch (ClusterException refused)
        {
            throw SlotStoreException.From(refused);
        }
    }
}
