using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Orleans.Storage;
using static CasPaxos.Orleans.GrainStorage.Tests.SharedDatabases;
using static CasPaxos.Orleans.GrainStorage.Tests.Storages;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>The conformance tests with real databases.</summary>
[Collection(SharedDatabasesTests.Name)]
[Trait("Category", "Slow")]
public sealed class PostgresConformanceTests(SharedDatabases databases) : ConformanceSuite
{
    private IGrainStorage? _storage;

    /// <inheritdoc/>
    protected override IGrainStorage Storage
    {
        get
        {
            Need();
            var cluster = databases.Postgres.Cluster;
            return _storage ??= Make(new RegisterClient(cluster.Configuration, cluster.Acceptors));
        }
    }
}

/// <summary>The model test with real databases. Its sequences are one operation shorter.</summary>
[Collection(SharedDatabasesTests.Name)]
[Trait("Category", "Slow")]
public sealed class PostgresModelTests(SharedDatabases databases)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Every_sequence_of_three_operations_on_two_states_ends_as_the_model_says(bool delete)
    {
        Need();
        var cluster = databases.Postgres.Cluster;
        var client = new RegisterClient(cluster.Configuration, cluster.Acceptors);

        var sequences = await ModelTests.RunAllAsync(
            Make(client, options => options.DeleteStateOnClear = delete), depth: 3, delete);

        Assert.Equal(1_372, sequences);
    }
}

/// <summary>Two clusters share only a service id and the databases.</summary>
[Collection(SharedDatabasesTests.Name)]
[Trait("Category", "Slow")]
public sealed class TwoClusterTests(SharedDatabases databases)
{
    [Fact]
    public async Task Two_clusters_of_one_service_share_a_grains_state_and_do_not_overwrite_each_other()
    {
        Need();
        var serviceId = Guid.NewGuid().ToString("N");
        await using var left = await StorageCluster.StartAsync(databases.ConnectionStrings, 1, false, serviceId);
        await using var right = await StorageCluster.StartAsync(databases.ConnectionStrings, 1, false, serviceId);
        var (leftGrain, rightGrain) = (Grain(left), Grain(right));
        await leftGrain.GetAsync();
        await rightGrain.SetAsync("right");

        await Assert.ThrowsAsync<InconsistentStateException>(() => leftGrain.SetAsync("left"));
        await Eventually.HoldsAsync(async () => await leftGrain.GetAsync() == "right");
        await leftGrain.SetAsync("left, having read");
        await Assert.ThrowsAsync<InconsistentStateException>(() => rightGrain.SetAsync("right again"));

        await Eventually.HoldsAsync(async () => await rightGrain.GetAsync() == "left, having read");
    }

    [Fact]
    public async Task Deleted_states_are_erased_by_one_of_the_silos()
    {
        Need();
        var connectionStrings = databases.ConnectionStrings;
        await using var cluster = await StorageCluster.StartAsync(connectionStrings, 2, false, configure: options =>
        {
            options.DeleteStateOnClear = true;
            options.TombstoneAge = TimeSpan.FromMilliseconds(100);
            options.EraseInterval = TimeSpan.FromMilliseconds(200);
        });
        var grain = Grain(cluster);
        await grain.SetAsync("one");
        await EventuallyRowsAsync(1);

        await grain.ClearAsync();
        await EventuallyRowsAsync(0);
        await grain.SetAsync("two");
        await EventuallyRowsAsync(1);

        // All databases count: a write that meets an erasure under way may end in doubt (rule 12).
        Task EventuallyRowsAsync(int rows) => Eventually.HoldsAsync(
            async () => Array.TrueForAll(await CountRowsAsync(cluster), count => count == rows));
    }

    /// <summary>Counts the rows of a cluster's grains in each database, with those of deleted registers.</summary>
    private Task<int[]> CountRowsAsync(TestCluster cluster)
    {
        var stores = databases.Postgres.Cluster;
        var request = new ScanRequest(stores.Configuration.Epoch, $"grains/{cluster.ServiceId}/", null, 100);
        return Task.WhenAll(stores.Acceptors.Select(async one => (await one.ScanAsync(request, default)).Rows.Count));
    }

    private static IInjectedGrain Grain(TestCluster cluster) =>
        cluster.Client.GetGrain<IInjectedGrain>("shared");
}

/// <summary>These tests kill databases, so they have their own.</summary>
public sealed class DatabaseFaultTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Grains_go_on_without_a_minority_and_keep_their_state_without_a_majority()
    {
        Need();
        await using var postgres = await PostgresTestCluster.StartAsync(
            server: new PostgresServerOptions { InMemory = true });
        List<CasPaxosGrainStorageOptions> used = [];
        await using var cluster = await StorageCluster.StartAsync(
            postgres.ConnectionStrings, 1, false, configure: used.Add);
        used.ForEach(options => options.Timeout = Ample);
        var grain = cluster.Client.GetGrain<IInjectedGrain>("grain");
        await grain.SetAsync("one");

        await postgres.Servers[0].KillAsync();
        await grain.SetSurelyAsync("two");
        await cluster.Client.GetGrain<IInjectedGrain>("another").SetSurelyAsync("first");

        used.ForEach(options => options.Timeout = TimeSpan.FromSeconds(2)); // Only for the calls that must fail.
        await postgres.Servers[1].KillAsync();
        var (_, activation) = await grain.DescribeAsync();
        var failure = await Assert.ThrowsAnyAsync<OrleansException>(() => grain.SetAsync("three"));
        await Assert.ThrowsAsync<GrainStateUnavailableException>(
            () => cluster.Client.GetGrain<IInjectedGrain>("a third one").GetAsync());
        Assert.True(failure is GrainStateUnavailableException or GrainStateOutcomeUnknownException, $"{failure}");
        Assert.Equal(("three", activation), await grain.DescribeAsync());

        used.ForEach(options => options.Timeout = Ample);
        await postgres.Servers[1].RestartAsync();
        await Eventually.HoldsAsync(async () =>
        {
            var again = await Record.ExceptionAsync(() => grain.SetAsync("three"));
            Assert.IsNotType<InconsistentStateException>(again);
            return again is null;
        });
        Assert.Equal(activation, (await grain.DescribeAsync()).Activation);
        await cluster.DeactivateAsync(grain);
        Assert.Equal("three", await grain.GetAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_write_whose_answers_were_cut_off_is_found_by_its_retry()
    {
        Need();
        await using var postgres = await PostgresTestCluster.StartAsync(
            server: new PostgresServerOptions { InMemory = true });
        TcpProxy[] proxies = [.. postgres.Servers.Select(server => new TcpProxy(server.Port))];
        await using var opened = await PostgresCluster.OpenAsync(
        [
            .. postgres.Servers.Select((server, slot) => server.ConnectionString()
                .Replace($"{server.Port}", $"{proxies[slot].Port}", StringComparison.Ordinal)),
        ]);
        CasPaxosGrainStorageOptions options = null!;
        var storage = Make(new RegisterClient(opened.Configuration, opened.Acceptors), used => options = used);
        var direct = Make(new RegisterClient(postgres.Cluster.Configuration, postgres.Cluster.Acceptors));
        var grain = NewGrain();
        var state = NewState("one");
        await storage.WriteAsync(grain, state);
        var before = state.ETag;

        Array.ForEach(proxies, proxy => proxy.Mode = ProxyMode.LoseReplies);
        options.Timeout = TimeSpan.FromSeconds(2); // Only for the write that must fail.
        await Assert.ThrowsAsync<GrainStateOutcomeUnknownException>(() => storage.WriteAsync(grain, state, "two"));
        options.Timeout = Ample;
        Array.ForEach(proxies, proxy => proxy.Mode = ProxyMode.Pass);
        Array.ForEach(proxies, proxy => proxy.CutAll());
        Assert.Equal(before, state.ETag);
        var stored = await direct.ActivateAsync(grain);
        await storage.WriteAsync(grain, state, "two");

        Assert.Equal("two", stored.State!.Text);
        Assert.Equal((stored.ETag, true), (state.ETag, state.RecordExists));
        await storage.WriteAsync(grain, state, "three");
        Assert.Equal("three", (await direct.ActivateAsync(grain)).State!.Text);
        await Task.WhenAll(proxies.Select(proxy => proxy.DisposeAsync().AsTask()));
    }
}
