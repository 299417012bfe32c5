using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Storage;
using Orleans.TestingHost;

namespace CasPaxos.Orleans.GrainStorage.Tests.Versioning;

[Collection(SharedDatabasesTests.Name)]
public sealed class VersionedSiloTests(SharedDatabases databases)
{
    private readonly GrainId _grain = Storages.NewGrain();

    [SkippableFact]
    [Trait("Category", "Slow")]
    public async Task A_version_is_stored_only_when_no_silo_of_protocol_5_runs()
    {
        await using var cluster = await StartAsync(silos: 2, static _ => { });
        var services = cluster.Silos[0].ServiceProvider;
        var storage = services.GetRequiredService<IGrainStorage>();
        var listing = services.GetRequiredService<IGrainStateLister>()
            .ListAsync<ParcelV2>(new GrainStateQuery(_grain.Type, "s"));
        await storage.WriteStateAsync("s", _grain, new GrainState<Parcel>(new() { Weight = 3 }));
        var old = await listing.SingleAsync();
        var state = new GrainState<ParcelV2>(old.State, old.ETag);

        var refusal = await Assert.ThrowsAsync<GrainStateUnavailableException>(WriteAsync);
        await cluster.StopSiloAsync(cluster.Silos[1]);
        await services.GetRequiredService<IClusterMembershipService>().Refresh();
        await Testing.Eventually.HoldsAsync(async () => await Record.ExceptionAsync(WriteAsync) is null);

        var now = await listing.SingleAsync();
        Assert.Contains("older than release 0.5", refusal.Message, StringComparison.Ordinal);
        Assert.Equal((1, 2, 3000, state.ETag), (old.StoredVersion, now.StoredVersion, now.State.Weight, now.ETag));

        Task WriteAsync() => storage.WriteStateAsync("s", _grain, state);
    }

    [SkippableFact]
    [Trait("Category", "Slow")]
    public async Task The_source_of_a_move_gets_no_class_with_a_version()
    {
        await using var cluster = await StartAsync(
            silos: 1, static options => (options.MovePhase, options.MoveFrom) = (MovePhase.Prepare, "old"));
        var storage = cluster.Silos[0].ServiceProvider.GetRequiredService<IGrainStorage>();
        var state = new GrainState<ParcelV2>(new());

        var read = await Assert.ThrowsAsync<OrleansException>(() => storage.ReadStateAsync("s", _grain, state));
        var write = await Assert.ThrowsAsync<OrleansException>(() => storage.WriteStateAsync("s", _grain, state));

        Assert.All([read, write], static refusal => Assert.Matches("Reach phase Done", refusal.Message));
    }

    private async Task<InProcessTestCluster> StartAsync(short silos, Action<CasPaxosGrainStorageOptions> configure)
    {
        SharedDatabases.Need();
        var builder = new InProcessTestClusterBuilder(silos);
        builder.Options.ConfigureFileLogging = false;
        builder.ConfigureSilo((_, silo) => silo
            .AddMemoryGrainStorage("old")
            .AddCasPaxosStateUpgrade<Parcel, ParcelV2>(ParcelV2.From)
            .AddCasPaxosGrainStorageAsDefault(options =>
            {
                databases.ConnectionStrings.ToList().ForEach(options.ConnectionStrings.Add);
                configure(options);
            })
            .Services.AddSingleton<IGrainPropertiesProvider, OldLabel>());
        var cluster = builder.Build();
        await cluster.DeployAsync();
        return cluster;
    }

    /// <summary>Each silo takes the others for silos of release 0.4.</summary>
    private sealed class OldLabel : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties) =>
            properties[ProtocolLabelAttribute.Property] = "5";
    }
}
