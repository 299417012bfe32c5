using System.Collections.Immutable;
using CasPaxos.Orleans.Acceptors;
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

        return [.. options.Slots.Select((slot, number) => Find(services, slot, number, postgres, storageTimeout))];
    }

    /// <summary>Creates the store of one slot.</summary>
    public static ISlotStore Find(
        IServiceProvider services,
        CasPaxosSlotOptions slot,
        int number,
        PostgresAcceptorOptions postgres,
        TimeSpan storageTimeout) => !slot.IsInGrainStorage
        ? slot.Databases(number)[0].FindStore(services, postgres)
        : new GrainStorageSlotStore(
            new GrainStorageSlotRecords(
                services.GetRequiredKeyedService<IGrainStorage>(slot.GrainStorage), slot.GrainStorage!, number, slot),
            [.. services.GetServices<ISlotStoreCheck>()],
            storageTimeout,
            services.GetRequiredService<ILogger<StorageBackedAcceptor>>());
}
