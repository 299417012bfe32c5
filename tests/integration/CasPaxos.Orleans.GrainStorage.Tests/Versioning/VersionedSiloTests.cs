using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Orleans.TestingHost;

namespace CasPaxos.Orleans.GrainStorage.Tests.Versioning;

[Collection(SharedDatabasesTests.Name)]
public sealed class VersionedSiloTests(SharedDatabases databases)
{
    private readonly GrainId _grain = Storages.NewGrain();

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_listed_state_is_upgraded_and_gets_its_version_with_the_next_write()
    {
        await using var cluster = await StartAsync(static _ => { });
        var services = cluster.Silos[0].ServiceProvider;
        var storage = services.GetRequiredService<IGrainStorage>();
        var listing = services.GetRequiredService<IGrainStateLister>()
            .ListAsync<ParcelV2>(new GrainStateQuery(_grain.Type, "s"));
        await storage.WriteStateAsync("s", _grain, new GrainState<Parcel>(new() { Weight = 3 }));
        var old = await listing.SingleAsync();
        var state = new GrainState<ParcelV2>(old.State, old.ETag);

        await storage.WriteStateAsync("s", _grain, state);

        var now = await listing.SingleAsync();
        Assert.Equal((1, 2, 3000, state.ETag), (old.StoredVersion, now.StoredVersion, now.State.Weight, now.ETag));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_source_of_a_move_gets_no_class_with_a_version()
    {
        await using var cluster = await StartAsync(
            static options => (options.MovePhase, options.MoveFrom) = (MovePhase.Prepare, "old"));
        var storage = cluster.Silos[0].ServiceProvider.GetRequiredService<IGrainStorage>();
        var state = new GrainState<ParcelV2>(new());

        var read = await Assert.ThrowsAsync<OrleansException>(() => storage.ReadStateAsync("s", _grain, state));
        var write = await Assert.ThrowsAsync<OrleansException>(() => storage.WriteStateAsync("s", _grain, state));

        Assert.All([read, write], static refusal => Assert.Matches("Reach phase Done", refusal.Message));
    }

    private async Task<InProcessTestCluster> StartAsync(Action<CasPaxosGrainStorageOptions> configure)
    {
        SharedDatabases.Need();
        var builder = new InProcessTestClusterBuilder(1);
        builder.Options.ConfigureFileLogging = false;
        builder.ConfigureSilo((_, silo) => silo
            .AddMemoryGrainStorage("old")
            .AddCasPaxosStateUpgrade<Parcel, ParcelV2>(ParcelV2.From)
            .AddCasPaxosGrainStorageAsDefault(options =>
            {
                databases.ConnectionStrings.ToList().ForEach(options.ConnectionStrings.Add);
                configure(options);
            }));
        var cluster = builder.Build();
        await cluster.DeployAsync();
        return cluster;
    }
}
