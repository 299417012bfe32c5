using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests.Versioning;

public sealed class VersionedSiloTests
{
    private readonly GrainId _grain = Storages.NewGrain();

    [Fact]
    public async Task A_listed_state_is_upgraded_and_gets_its_version_with_the_next_write()
    {
        await using var silo = await StartAsync(static _ => { });
        var storage = silo.Get<IGrainStorage>();
        var listing = silo.Get<IGrainStateLister>()
            .ListAsync<ParcelV2>(new GrainStateQuery(_grain.Type, "s"));
        await storage.WriteStateAsync("s", _grain, new GrainState<Parcel>(new() { Weight = 3 }));
        var old = await listing.SingleAsync();
        var state = new GrainState<ParcelV2>(old.State, old.ETag);

        await storage.WriteStateAsync("s", _grain, state);

        var now = await listing.SingleAsync();
        Assert.Equal((1, 2, 3000, state.ETag), (old.StoredVersion, now.StoredVersion, now.State.Weight, now.ETag));
    }

    [Fact]
    public async Task The_source_of_a_move_gets_no_class_with_a_version()
    {
        await using var silo = await StartAsync(
            static options => (options.MovePhase, options.MoveFrom) = (MovePhase.Prepare, "old"));
        var storage = silo.Get<IGrainStorage>();
        var state = new GrainState<ParcelV2>(new());

        var read = await Assert.ThrowsAsync<OrleansException>(() => storage.ReadStateAsync("s", _grain, state));
        var write = await Assert.ThrowsAsync<OrleansException>(() => storage.WriteStateAsync("s", _grain, state));

        Assert.All([read, write], static refusal => Assert.Matches("Reach phase Done", refusal.Message));
    }

    private static Task<TestSilo> StartAsync(Action<CasPaxosGrainStorageOptions> configure) => TestSilo.StartAsync(new()
    {
        Store = new TestStore.Memory(),
        Configure = silo => silo.AddMemoryGrainStorage("old").AddCasPaxosStateUpgrade<Parcel, ParcelV2>(ParcelV2.From)
            .AddCasPaxosGrainStorageAsDefault(configure),
    });
}
