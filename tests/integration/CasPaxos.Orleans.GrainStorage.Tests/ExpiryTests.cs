using System.Security.Cryptography;
using CasPaxos.Changes;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Placement;
using Orleans.Storage;
using Orleans.TestingHost;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>States expire on real silos. Each test waits for the shortest age, of 10 s.</summary>
[Collection(SharedDatabasesTests.Name)]
public sealed class ExpiryTests(SharedDatabases databases)
{
    [Fact]
    public async Task Unused_states_expire_with_their_parts_and_all_others_stay()
    {
        await using var cluster = await StartAsync(service: true);
        var (registers, storage) = (Find<IRegisterClient>(cluster), Storage(cluster));
        var (held, migrated, idle) = (Text(cluster, "held"), Text(cluster, "migrated"), Text(cluster, "idle"));
        await Task.WhenAll(held.SetAsync("held"), migrated.SetAsync("migrated"), idle.SetAsync("idle"));
        await MigrateAsync(cluster, migrated);
        await cluster.Client.GetGrain<IBankGrain>(0).PayInAsync("ada", 100);
        await cluster.Client.GetGrain<IListenerGrain>(Guid.NewGuid()).SubscribeAsync();
        await cluster.DeactivateAsync(cluster.Client.GetGrain<IAccountGrain>("ada"));
        var (large, fenced, hashed) = (Grain("large"), Grain("fenced"), Grain(new string('x', 2000)));
        await storage.WriteAsync(large, NewLarge());
        await storage.WriteAsync(hashed, NewLarge());
        await storage.WriteAsync(fenced, Storages.NewState());
        await storage.ClearAsync(Grain("cleared"), Storages.NewState());
        await registers.WithToken(new("lock", 7)).ExecuteAsync(KeyOf(cluster, fenced), new Change.Fence());
        var listed = await Find<IGrainStateLister>(cluster).ListIdsAsync(new(large.Type, "state")).ToListAsync();

        // The last state to be written is the first to show that all others are due.
        await cluster.DeactivateAsync(idle);
        await storage.WriteAsync(Grain("last"), Storages.NewState());
        var left = await Eventually.ReachedAsync(
            () => ListAsync(cluster), static types => types.Split(' ').Length <= 4);

        Assert.Equal("account injected injected pubsubrendezvous", left);
        Assert.Equal([true, true, true], listed.Select(static one => one.ExpiresAt is not null));
        Assert.False(cluster.TryGetGrainContext(idle.GetGrainId(), out _));
        Assert.Equal(new("lock", 7), ((Outcome.Applied)await registers.GetAsync(KeyOf(cluster, fenced))).Fence);
        await Task.WhenAll(held.SetAsync("no conflict"), migrated.SetAsync("no conflict"));
        var parts = new ListQuery(PartKeys.PrefixOf($"grains/{cluster.Options.ServiceId}/"));
        await Eventually.HoldsAsync(
            async () => await PartStore.Of(registers).Registers.ListAllAsync(parts).CountAsync() == 0);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Reads_keep_a_large_state_of_a_storage_with_its_own_databases_and_its_writer_notices_nothing()
    {
        await using var cluster = await StartAsync(service: false);
        var (storage, lister, state) = (Storage(cluster), Find<IGrainStateLister>(cluster), NewLarge());
        var query = new GrainStateQuery(Grain("any").Type, "state");
        await storage.WriteAsync(Grain("read"), state);
        await storage.WriteAsync(Grain("unread"), Storages.NewState());

        await Eventually.HoldsAsync(async () =>
        {
            Assert.Equal(state.ETag, (await storage.ActivateAsync(Grain("read"))).ETag);
            return await lister.ListIdsAsync(query).CountAsync() == 1;
        });

        var listed = await lister.ListAsync<TestState>(query).SingleAsync();
        Assert.Equal((state.ETag, state.State!.Bytes.Length), (listed.ETag, listed.State.Bytes.Length));
        await storage.WriteAsync(Grain("read"), state, "no conflict");
    }

    private static async Task MigrateAsync(InProcessTestCluster cluster, IGrain grain)
    {
        Assert.True(cluster.TryGetGrainContext(grain.GetGrainId(), out var before));
        var target = cluster.Silos.Single(silo => !silo.SiloAddress.Equals(before.Address.SiloAddress)).SiloAddress;
        before.Migrate(new() { [IPlacementDirector.PlacementHintKey] = target });
        await Eventually.HoldsAsync(() => Task.FromResult(
            cluster.TryGetGrainContext(grain.GetGrainId(), out var after) && target.Equals(after.Address.SiloAddress)));
    }

    private static GrainId Grain(string key) => GrainId.Create("test", key);

    private static GrainState<TestState> NewLarge() => new(new() { Bytes = RandomNumberGenerator.GetBytes(1_200_000) });

    private static IInjectedGrain Text(InProcessTestCluster cluster, string key) =>
        cluster.Client.GetGrain<IInjectedGrain>(key);

    private static T Find<T>(InProcessTestCluster cluster)
        where T : notnull => cluster.Silos[0].ServiceProvider.GetRequiredService<T>();

    private static IGrainStorage Storage(InProcessTestCluster cluster) =>
        cluster.Silos[1].ServiceProvider.GetRequiredKeyedService<IGrainStorage>("Default");

    private static RegisterKey KeyOf(InProcessTestCluster cluster, GrainId grain) =>
        GrainStateKey.Of("grains", cluster.Options.ServiceId, grain, "state").Register;

    /// <summary>Returns the grain type of each stored state.</summary>
    private static async Task<string> ListAsync(InProcessTestCluster cluster) => string.Join(
        ' ',
        await Find<IRegisterClient>(cluster).ListAllAsync($"grains/{cluster.Options.ServiceId}/")
            .Select(static one => one.Key.Text.Split('/')[2]).ToListAsync());

    private Task<InProcessTestCluster> StartAsync(bool service)
    {
        SharedDatabases.Need();
        return StorageCluster.StartAsync(
            databases.ConnectionStrings,
            silos: 2,
            service,
            configure: static options => options.ExpireAfter = TimeSpan.FromSeconds(10));
    }
}
