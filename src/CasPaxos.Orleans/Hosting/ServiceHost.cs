using CasPaxos.Changes;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Placement;
using CasPaxos.Orleans.Service;
using CasPaxos.Orleans.Slots;
using CasPaxos.Orleans.Wire;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Hosting;

/// <summary>Makes the <see cref="RegisterHost"/> of the register service.</summary>
internal static class ServiceHost
{
    // Grain storages are ready after the application's services have started. Acceptors must be ready before the silo
    // is.
    private const int GrainStorageStage = ServiceLifecycleStage.ApplicationServices + 1;

    public static void AddTo(IServiceCollection services)
    {
        services.AddSingleton(static provider => new RegisterHost(
            provider.GetRequiredService<IOptions<CasPaxosOptions>>().Value.ToHostOptions(provider),
            provider,
            provider.GetRequiredService<ILogger<RegisterHost>>()));
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            static provider => provider.GetRequiredService<RegisterHost>());
        RollCallJob.AddTo(services);
        services.AddSingleton<SiloRegisters>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, RegisterExpiry>();
        services.TryAddSingleton<IRegisterClient>(static provider => provider.GetRequiredService<SiloRegisters>());
    }

    public static RegisterHostOptions ToHostOptions(this CasPaxosOptions options, IServiceProvider services)
    {
        var postgres = new PostgresAcceptorOptions
        {
            AllowSharedServer = options.AllowSharedServer,
            ConfigureDataSource = options.ConfigureDataSource,
        };

        // Nodes that start at different times could each give up before they find a quorum.
        var hasNodes = services.GetService<IServiceProviderIsService>()?.IsService(typeof(INodeSlots)) == true;
        return new("service", _ => SlotStoreFactory.Find(services, options, postgres, options.AcceptorTimeout))
        {
            ClusterId = options.ClusterId,
            AllowSharedServer = options.AllowSharedServer,
            Stage = options.Slots.Any(static slot => slot.IsInGrainStorage)
                ? GrainStorageStage
                : ServiceLifecycleStage.RuntimeStorageServices,
            StartTimeout = hasNodes ? Timeout.InfiniteTimeSpan : options.StartTimeout,
            Gate = hasNodes ? (open, stop) => services.GetRequiredService<INodeSlots>().OpenAsync(open, stop) : null,
            Refuse = SlotStoreException.From,
            Connect = services.GetRequiredService<SiloRegisters>,
            Limits = new()
            {
                Timeout = options.Timeout,
                ProposersMax = options.ProposersMax,
                ProposerBytesMax = options.ProposerBytesMax,
                Proposer = new() { CombineMax = RequestMessage.BatchMax }, // One round for all that a message brings.
                Hop = "grain",
                OverdueAfter = options.AcceptorTimeout,
            },
            Catalog = () => new ChangeCatalog(options.ValueBytesMax, options.Changes.AsReadOnly()),
            LargeBytesMax = options.ValueLimit.StateBytes,
            Compresses = options.Compress,
            TombstoneAge = options.TombstoneAge,
            EraseInterval = options.EraseInterval,
            FindCaretaker = () => services.GetRequiredService<AcceptorMap>().FindCaretaker(),
            FindTeamCaretaker = team =>
                AcceptorMap.FindTeamCaretaker(team, services.GetRequiredService<AcceptorMap>().Silos()),
        };
    }
}
