using CasPaxos.Grpc;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using CasPaxos.Partitions;
using CasPaxos.Registers;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Storage;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Each team sweeps its own tombstones and expired states.</summary>
[Trait("Category", "Slow")]
public sealed class TeamErasingTests
{
    [Fact]
    public async Task The_first_node_of_each_team_sweeps_it_and_the_next_one_takes_over()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(6));
        cluster.Initialize = first => MakeTwoTeamsAsync(cluster, first);

        // Orleans' cleanup of the membership would delete the roll call, and so add a tombstone.
        cluster.Configure = static silo => silo
            .Configure<ClusterMembershipOptions>(static options => options.DefunctSiloCleanupPeriod = null)
            .Configure<CasPaxosOptions>(static options => options.EraseInterval = TimeSpan.FromMilliseconds(200));
        await cluster.StartAsync(0, 1, 2, 3, 4, 5);
        var clients = Enumerable.Range(0, 6)
            .Select(silo => cluster[silo].GetRequiredService<RegisterHost>().Registers.Client).ToList();
        var keys = Enumerable.Range(0, 60).Select(static number => new RegisterKey($"k/{number}")).ToList();
        var second = keys.Count(key => clients[0].Configuration.For(key).All.Contains(3));

        await Task.WhenAll(keys.Select(key => clients[0].PutAsync(key, new byte[1])));
        await Task.WhenAll(keys.Select(key => clients[0].DeleteAsync(key)));

        await WaitForTombstonesAsync(silo: 0, keys.Count - second);
        await WaitForTombstonesAsync(silo: 3, second);
        await cluster.StopAsync(3);
        await WaitForTombstonesAsync(silo: 4, second);

        Task WaitForTombstonesAsync(int silo, long count) => Eventually.ReachedAsync(
            () => Task.FromResult(clients[silo].Sweeper.Backlog.Tombstones), found => found == count);
    }

    [Fact]
    public async Task Each_team_lets_its_own_states_expire()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(6));
        cluster.Initialize = first => MakeTwoTeamsAsync(cluster, first);
        cluster.Configure = static silo => silo.AddCasPaxosGrainStorageAsDefault(
            static (CasPaxosGrainStorageOptions options) => options.ExpireAfter = TimeSpan.FromSeconds(15));
        await cluster.StartAsync(0, 1, 2, 3, 4, 5);
        var client = cluster[1].GetRequiredService<RegisterHost>().Registers.Client;
        var (storage, grains) =
            (cluster[1].GetRequiredService<IGrainStorage>(), cluster[1].GetRequiredService<IGrainFactory>());
        var notes = cluster[1].GetRequiredService<IGrainStateLister>();

        await Task.WhenAll(Enumerable.Range(0, 60).Select(number => storage.WriteStateAsync(
            "note", grains.GetGrain<INoteGrain>($"{number}").GetGrainId(), new GrainState<Note>(new()))));
        var written = DateTimeOffset.UtcNow;

        await Eventually.HoldsAsync(
            async () => !await notes.ListIdsAsync(new GrainStateQuery(typeof(INoteGrain), "note")).AnyAsync());
        var record = Assert.Single((await ExpiryRecords.ReadAsync(client, default)).Storages);
        Assert.Equal([0, 1], record.Swept.Select(static one => one.Team!.Number).Distinct().Order());
        Assert.Equal([0, 3], Enumerable.Range(0, 6).Where(silo => JobRunner.Of(cluster[silo]).Describe()
            .Any(job => job.Name.StartsWith("expiry sweep", StringComparison.Ordinal) && job.LastSuccess > written)));
    }

    internal static async Task<Configuration> MakeTwoTeamsAsync(TestCluster cluster, TestSilo first)
    {
        _ = first.StartAsync(); // This init reaches all nodes over the network.
        var peers = new PeerOptions { Security = new() { Secrets = static () => [TestNodes.ClusterSecret] } };
        var stores = Enumerable.Range(0, 6)
            .Select(slot => new GrpcSlotStore(new Uri(cluster.AddressOf(slot)), slot, peers)).ToList();
        var init = new ClusterInit(PrepareQuorum: null, AcceptQuorum: null, Resume: true, AllowSharedServer: true);
        try
        {
            return (await ClusterSlots.InitializeAsync(stores, init with { Teams = 2 }, default)).Configuration;
        }
        catch (ClusterException failure)
        {
            throw new SlotStoreException(failure.Message, failure.MayPass);
        }
        finally
        {
            OpenedCluster.Close(stores);
        }
    }
}
