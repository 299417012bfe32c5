using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>A named grain storage, with what listing and moving need of it.</summary>
internal sealed class StorageParts : SiloMove
{
    /// <param name="name">The name of the storage.</param>
    /// <param name="serviceId">The service that its grains belong to.</param>
    /// <param name="options">Its options.</param>
    /// <param name="registers">Its registers.</param>
    /// <param name="members">The silos.</param>
    /// <param name="services">The services of the silo, with the source of a move.</param>
    public StorageParts(
        string name,
        string serviceId,
        CasPaxosGrainStorageOptions options,
        IRegisterClient registers,
        IMoveMembers members,
        IServiceProvider services)
        : base(new(serviceId, name, options.KeyPrefix), options.MovePhase, options, registers, members, services)
    {
        (ServiceId, Options) = (serviceId, options);
        Activators = services.GetRequiredService<IActivatorProvider>();
        Codec = new StateCodec(options, Registers, services);
        Transactional = new(name, services);
        var expiring = ExpiryOptions.ToSettings(name, serviceId, options, services);
        Expiry = new(
            new(expiring, ExpiryHosting.Connect(registers), registers, new ExpirySilo(services), TimeProvider.System),
            Registers,
            new(Registers, () => options.TimeLimit.TimeoutFor(Registers)),
            expiring.IsOn ? ExemptStates.Of(services) : ExemptStates.None)
        {
            TeamOf = key => ExpiryHosting.TeamOf(registers, key),
        };
        var plain = new CasPaxosGrainStorage(
            name,
            serviceId,
            options,
            Registers,
            Codec,
            Activators,
            new SummarizingLogger<CasPaxosGrainStorage>(services.GetRequiredService<ILogger<CasPaxosGrainStorage>>()),
            contexts: new(services.GetService<IGrainContextAccessor>)) // Creating it would create the messaging.
        {
            Expiry = Expiry,
            Sharing = services.GetService<SharedStates>()?.Add(name, serviceId, options, registers),
        };
        Storage = HasSource ? Move(plain, services) : plain;
    }

    public string ServiceId { get; }

    public CasPaxosGrainStorageOptions Options { get; }

    public IActivatorProvider Activators { get; }

    public StateCodec Codec { get; }

    public TransactionalStates Transactional { get; }

    public StateExpiry Expiry { get; }

    public IGrainStorage Storage { get; }

    private MovingGrainStorage Move(IGrainStorage target, IServiceProvider services)
    {
        var name = Options.MoveFrom!;
        var source = new Lazy<IGrainStorage>(() => services.GetRequiredKeyedService<IGrainStorage>(name));
        var change = new Lazy<SerializerChange>(() => SerializerChange.From(source.Value, name, Codec.Usual, services));
        var proof = new MoveProof(change, Gate, services.GetRequiredService<ILogger<MoveProof>>());
        Watch.Converts = () => change.Value.IsOtherKind;
        return new(source, target, Gate, Options.GrainStorageSerializer, Activators, proof)
        {
            GuardTransactions = Options.GuardTransactions,
        };
    }
}
