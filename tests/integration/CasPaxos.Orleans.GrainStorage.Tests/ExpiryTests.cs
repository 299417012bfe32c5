using System.Security.Cryptography;
using CasPaxos.Changes;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Placement;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>States expire on real silos. Each test waits for the shortest age, of 10 s.</summary>
[Collection(SharedDatabasesTests.Name)]
[Trait("Category", "Slow")]
public sealed class ExpiryTests(SharedDatabases databases)
{
    [Fact]
    public async Task Unused_states_expire_with_their_parts_and_all_others_stay()
    {
        await using var cluster = await StartAsync(service: true);
        var (registers, storage) = (cluster.Silo.Get<IRegisterClient>(), Storage(cluster));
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
        var listed =
            await cluster.Silo.Get<IGrainStateLister>().ListIdsAsync(new(large.Type, "state")).ToListAsync();

        // The last state to be written is the first to show that all others are due.
        await cluster.DeactivateAsync(idle);
        await storage.WriteAsync(Grain("last"), Storages.NewState());
        var left = await Eventually.ReachedAsync(
            () => ListAsync(cluster), static types => types.Split(' ').Length <= 4);

        Assert.Equal("account injected injected pubsubrendezvous", left);
        Assert.Equal([true, true, true], listed.Select(static one => one.ExpiresAt is not null));
        Assert.Null(cluster.FindActivation(idle));
        Assert.Equal(new("lock", 7), ((Outcome.Applied)await registers.GetAsync(KeyOf(cluster, fenced))).Fence);
        await Task.WhenAll(held.SetAsync("no conflict"), migrated.SetAsync("no conflict"));
        var parts = new ListQuery(PartKeys.PrefixOf($"grains/{cluster.ServiceId}/"));
        await Eventually.HoldsAsync(
            async () => await PartStore.Of(registers).Registers.ListAllAsync(parts).CountAsync() == 0);
    }

    [Fact]
    public async Task Reads_keep_a_large_state_of_a_storage_with_its_own_databases_and_its_writer_notices_nothing()
    {
        await using var cluster = await StartAsync(service: false);
        var (storage, lister, state) = (Storage(cluster), cluster.Silo.Get<IGrainStateLister>(), NewLarge());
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

    private static async Task MigrateAsync(TestCluster cluster, IGrain grain)
    {
        var before = cluster.FindActivation(grain)!;
        var target = cluster.Silos.Single(silo => !silo.Address.Equals(before.Address.SiloAddress)).Address;
        before.Migrate(new() { [IPlacementDirector.PlacementHintKey] = target });
        await Eventually.HoldsAsync(
            () => Task.FromResult(target.Equals(cluster.FindActivation(grain)?.Address.SiloAddress)));
    }

    private static GrainId Grain(string key) => GrainId.Create("test", key);

    private static GrainState<TestState> NewLarge() => new(new() { Bytes = RandomNumberGenerator.GetBytes(1_200_000) });

    private static IInjectedGrain Text(TestCluster cluster, string key) =>
        cluster.Client.GetGrain<IInjectedGrain>(key);

    private static IGrainStorage Storage(TestCluster cluster) =>
        cluster[1].GetRequiredKeyedService<IGrainStorage>("Default");

    private static RegisterKey KeyOf(TestCluster cluster, GrainId grain) =>
        GrainStateKey.Of("grains", cluster.ServiceId, grain, "state").Register;

    /// <summary>Returns the grain type of each stored state.</summary>
    private static async Task<string> ListAsync(TestCluster cluster) => string.Join(
        ' ',
        await cluster.Silo.Get<IRegisterClient>().ListAllAsync($"grains/{cluster.ServiceId}/")
            .Select(static one => one.Key.Text.Split('/')[2]).ToListAsync());

    private Task<TestCluster> StartAsync(bool service)
    {
        SharedDatabases.Need();
        return StorageCluster.StartAsync(
            databases.ConnectionStrings,
            silos: 2,
            service,
            configure: static options => options.ExpireAfter = TimeSpan.FromSeconds(10));
    }
}
