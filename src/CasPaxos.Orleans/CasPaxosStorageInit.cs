using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Slots;
using CasPaxos.Postgres;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Storage;

namespace CasPaxos.Orleans;

/// <summary>Initialises a cluster (rule 18) whose slots are in grain storages, in databases, or in both.</summary>
public static partial class CasPaxosStorageInit
{
    /// <summary>
    /// Creates a cluster from the slots in the silo's options, of any kind. Done once for each cluster: a slot that is
    /// initialised already is refused. Call it on the host of a silo that is built but not started. If the cluster has
    /// nodes, it waits up to <see cref="CasPaxosOptions.StartTimeout"/> for those that do not answer yet. It writes the
    /// host's own store only if the address of its node leads to this machine, and no node runs there.
    /// </summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="options">Quorums and limits; null for the defaults.</param>
    /// <param name="cancellationToken">Stops the init. A later init can resume it.</param>
    /// <returns>The configuration of the new cluster.</returns>
    /// <remarks>
    /// The init has two passes. The first writes the identity of every slot, marked incomplete. The second marks every
    /// identity complete. A slot serves only if its identity is complete, so a slot that is lost before the second pass
    /// has never promised anything. The incarnation of a slot in grain storage comes from the options. The init creates
    /// that of a PostgreSQL slot, and stores it in the database.
    /// </remarks>
    /// <exception cref="OrleansConfigurationException">The silo's options are invalid. Nothing was changed.</exception>
    /// <exception cref="ArgumentException">A quorum is invalid. Nothing was changed.</exception>
    /// <exception cref="SlotStoreException">
    /// A store cannot be reached, is unsuitable, has a slot already, or is on the server of another slot. Or it accepts
    /// a second first write or an update with an old ETag.
    /// </exception>
    public static Task<Configuration> InitializeCasPaxosAsync(
        this IServiceProvider services,
        CasPaxosStorageInitOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(services);
        options ??= new CasPaxosStorageInitOptions();
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.Timeout, TimeSpan.Zero);
        return RunAsync(
            services, services.GetRequiredService<IOptions<CasPaxosOptions>>().Value, options, cancellationToken);
    }

    /// <summary>Does the same with given silo options.</summary>
    internal static async Task<Configuration> RunAsync(
        IServiceProvider services,
        CasPaxosOptions silo,
        CasPaxosStorageInitOptions options,
        CancellationToken cancellationToken)
    {
        services.GetService<IInitStores>()?.Validate();
        var limits = Limits(options.Timeout) with { ConfigureDataSource = silo.ConfigureDataSource };
        var stores = SlotStoreFactory.Find(services, silo, limits, options.Timeout);
        var logger = services.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(CasPaxosStorageInit));
        var init = new ClusterInit(options.PrepareQuorum, options.AcceptQuorum, options.Resume, silo.AllowSharedServer)
        {
            OfferChangeLogAsync = new ChangeLogOffer(text => LogNoChangeLog(logger, text), cancellationToken).MakeAsync,
        };

        // Many providers connect when their silo starts. This silo cannot start before its slots are initialised, so
        // start the providers here.
        var lifecycle = new SiloLifecycleSubject(services.GetRequiredService<ILogger<SiloLifecycleSubject>>());
        foreach (var name in silo.Slots.Where(slot => slot.IsInGrainStorage).Select(slot => slot.GrainStorage)
            .Distinct())
        {
            (services.GetRequiredKeyedService<IGrainStorage>(name) as ILifecycleParticipant<ISiloLifecycle>)
                ?.Participate(lifecycle);
        }

        try
        {
            await Detached.Start(() => lifecycle.OnStart(cancellationToken));
            return await InitWait.RunAsync(
                () => AttemptAsync(stores, services.GetService<IInitStores>(), init, cancellationToken),
                silo.Slots.Any(slot => slot.Node is not null) ? silo.StartTimeout : TimeSpan.Zero,
                reason => LogWaits(logger, reason),
                cancellationToken);
        }
        catch (ClusterException refused)
        {
            throw SlotStoreException.From(refused);
        }
        finally
        {
            OpenedCluster.Close(stores);
            await lifecycle.OnStop(CancellationToken.None);
        }
    }

    /// <remarks>The stores are chosen for each attempt, because a node may have started since the last one.</remarks>
    private static async Task<Configuration> AttemptAsync(
        IReadOnlyList<ISlotStore> stores, IInitStores? nodes, ClusterInit init, CancellationToken cancellationToken)
    {
        var chosen = nodes is null
            ? stores
            : await Task.WhenAll(stores.Select((store, slot) => nodes.ChooseAsync(store, slot, cancellationToken)));
        try
        {
            return (await ClusterSlots.InitializeAsync(chosen, init, cancellationToken)).Configuration;
        }
        finally
        {
            OpenedCluster.Close(chosen.Except(stores));
        }
    }

    /// <summary>Returns the limits of PostgreSQL slots, reduced to the time of a whole step.</summary>
    private static PostgresAcceptorOptions Limits(TimeSpan timeout)
    {
        var limits = new PostgresInitOptions().Limits;
        return limits with
        {
            ConnectTimeout = timeout < limits.ConnectTimeout ? timeout : limits.ConnectTimeout,
            StatementTimeout = timeout < limits.StatementTimeout ? timeout : limits.StatementTimeout,
        };
    }

    [LoggerMessage(2661, LogLevel.Information, "The init waits. {Reason}")]
    private static partial void LogWaits(ILogger logger, string reason);

    [LoggerMessage(2662, LogLevel.Warning, "The init could not turn a change log on. {Warning}")]
    private static partial void LogNoChangeLog(ILogger logger, string warning);
}

/// <summary>Chooses how an init reaches the slots. It is a service only on silos that use a cluster of nodes.</summary>
internal interface IInitStores
{
    /// <summary>Checks the settings of the cluster. The start of the silo does so too, but only later.</summary>
    /// <exception cref="OrleansConfigurationException">Some are missing or invalid. The message names each.</exception>
    void Validate();

    /// <summary>Returns a connection to a node, also to the one whose settings this process has.</summary>
    ISlotStore Connect(string address, int slot);

    /// <summary>Returns the store itself, or another way to its slot, which the caller then closes.</summary>
    Task<ISlotStore> ChooseAsync(ISlotStore store, int slot, CancellationToken cancellationToken);
}
