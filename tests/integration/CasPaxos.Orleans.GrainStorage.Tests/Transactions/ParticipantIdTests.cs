using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Transactions;

namespace CasPaxos.Orleans.GrainStorage.Tests.Transactions;

public sealed class ParticipantIdTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void System_Text_Json_reads_the_coordinator_of_a_prepare_record_from_the_same_bytes(bool isGenerated)
    {
        using var orleans = Build(static silo => silo.AddMemoryGrainStorageAsDefault());
        using var ours = Build(silo => silo.AddCasPaxosGrainStorageAsDefault()
            .Configure<SystemTextJsonGrainStorageSerializerOptions>(json =>
                json.JsonSerializerOptions.TypeInfoResolver = isGenerated ? new PublicTypes() : null));
        var grains = ours.Services.GetRequiredService<IGrainFactory>();
        var grain = (GrainReference)grains.GetGrain(GrainId.Create("account", "ada"));
        var coordinator = new ParticipantId("balance", grain, ParticipantId.Role.Manager);

        var stored = SerializerOf(orleans).Serialize(coordinator);
        var read = SerializerOf(ours).Deserialize<ParticipantId>(stored);

        Assert.Equal(("balance", grain.GrainId), (read.Name, read.Reference.GrainId));
        Assert.Equal(ParticipantId.Role.Manager, read.SupportedRoles);
        Assert.Equal($"{stored}", $"{SerializerOf(ours).Serialize(coordinator)}");
        Assert.Null(SerializerOf(orleans).Deserialize<ParticipantId>(stored).Reference); // Orleans alone loses it.
    }

    private static IHost Build(Action<ISiloBuilder> addStorage) =>
        new HostBuilder().UseOrleans(silo => addStorage(silo.UseLocalhostClustering().UseTransactions())).Build();

    private static SystemTextJsonGrainStorageSerializer SerializerOf(IHost host) =>
        ActivatorUtilities.CreateInstance<SystemTextJsonGrainStorageSerializer>(host.Services);

    /// <summary>Like generated contracts, it knows only what an application can name.</summary>
    private sealed class PublicTypes : IJsonTypeInfoResolver
    {
        public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options) =>
            type.IsVisible ? new DefaultJsonTypeInfoResolver().GetTypeInfo(type, options) : null;
    }
}
