using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests.Versioning;

/// <summary>One build of an application: its upgrades, and Orleans' own serializers.</summary>
internal sealed class Build(Action<IServiceCollection> upgrades)
{
    private readonly Lazy<ServiceProvider> _services = new(() =>
    {
        var services = new ServiceCollection().AddLogging().AddSerializer();
        upgrades(services);
        return services.BuildServiceProvider();
    });

    public static Build Plain { get; } = new(static _ => { });

    public static Build Reader { get; } = new(static services => services
        .AddCasPaxosStateUpgrade<Parcel, ParcelV2>(ParcelV2.From, ParcelV2.Back));

    public static Build Writer { get; } = new(static services => services
        .AddCasPaxosStateUpgrade<Parcel, ParcelV2>(ParcelV2.From)
        .AddCasPaxosStateUpgrade<ParcelV2, ParcelV3>(ParcelV3.From));

    /// <summary>It has dropped version 1, and still writes version 2.</summary>
    public static Build LateReader { get; } = new(static services => services
        .AddCasPaxosStateUpgrade<ParcelV2, ParcelV3>(ParcelV3.From, ParcelV3.Back));

    /// <param name="storage">The class of the storage, or a mutant's copy of it.</param>
    public IGrainStorage Open(IRegisterClient registers, StateSerializer serializer = default, Type? storage = null)
    {
        storage ??= typeof(CasPaxosGrainStorage);
        var options = new CasPaxosGrainStorageOptions
        {
            GrainStorageSerializer = new JsonGrainStorageSerializer(
                new OrleansJsonSerializer(Options.Create(new OrleansJsonSerializerOptions()))),
            Serializer = serializer,
            Timeout = Storages.Ample,
        };
        var codec = Activator.CreateInstance(
            storage.Assembly.GetType(typeof(StateCodec).FullName!)!, options, registers, _services.Value)!;
        return (IGrainStorage)ActivatorUtilities.CreateInstance(
            _services.Value, storage, "test", Storages.ServiceName, options, registers, codec);
    }
}

/// <summary>What all versions mean. Each stores the weight under the same name and id, but in another unit.</summary>
internal interface IParcel
{
    (long Grams, string? Note) Tell();

    void Fill(long kilograms, string? note);
}

[GenerateSerializer]
internal sealed class Parcel : IParcel
{
    [Id(0)]
    public long Weight { get; set; }

    public (long, string?) Tell() => (Weight * 1000, null);

    public void Fill(long kilograms, string? note) => Weight = kilograms;
}

[GenerateSerializer]
[StateVersion(2)]
internal sealed class ParcelV2 : IParcel
{
    [NonSerialized]
    private int _fillings;

    [Id(0)]
    public long Weight { get; set; }

    [Id(1)]
    public string? Note { get; set; }

    public static ParcelV2 From(Parcel old) => new() { Weight = old.Weight * 1000 };

    public static Parcel Back(ParcelV2 parcel) => new() { Weight = parcel.Weight / 1000 };

    public (long, string?) Tell() => (Weight, Note);

    public void Fill(long kilograms, string? note) =>
        (Weight, Note, _fillings) = (kilograms * 1000, note, _fillings + 1);
}

[GenerateSerializer]
[StateVersion(3)]
internal sealed class ParcelV3 : IParcel
{
    [Id(0)]
    public long Weight { get; set; }

    [Id(1)]
    public string? Label { get; set; }

    public static ParcelV3 From(ParcelV2 old) => new() { Weight = old.Weight * 1000, Label = old.Note };

    public static ParcelV2 Back(ParcelV3 parcel) => new() { Weight = parcel.Weight / 1000, Note = parcel.Label };

    public (long, string?) Tell() => (Weight / 1000, Label);

    public void Fill(long kilograms, string? note) => (Weight, Label) = (kilograms * 1_000_000, note);
}
