using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>Wrappers create storages of their own, while the silo runs.</summary>
[Collection(SharedDatabasesTests.Name)]
public sealed class FactoryTests(SharedDatabases databases)
{
    private ClusterSpec Spec => new()
    {
        Store = new TestStore.Postgres(databases.ConnectionStrings),
        ServiceId = "factory",
        Configure = static silo => silo.AddCasPaxosGrainStorageAsDefault(),
    };

    [Fact]
    public async Task Storages_of_tenants_keep_their_states_apart()
    {
        SharedDatabases.Need();
        await using var silo = await TestSilo.StartAsync(Spec);
        var grain = Storages.NewGrain();
        var shared = CasPaxosGrainStorageFactory.Create(silo.Services, "shared");

        await shared.SetAsync(grain, "on the service");
        await CasPaxosGrainStorageFactory.Create(silo.Services, "ada", Own("ada")).SetAsync(grain, "of ada");

        Assert.Equal("on the service", await shared.TextAsync(grain));
        Assert.Equal(
            "of ada", await CasPaxosGrainStorageFactory.Create(silo.Services, "again", Own("ada")).TextAsync(grain));
        Assert.Null(await CasPaxosGrainStorageFactory.Create(silo.Services, "bob", Own("bob")).TextAsync(grain));
    }

    [Theory]
    [InlineData("a/b", MovePhase.None, "KeyPrefix: 'a/b'")]
    [InlineData("open", MovePhase.None, "could change its states under 'open/'")]
    [InlineData("grains", MovePhase.Done, "AddCasPaxosGrainStorage can move")]
    public async Task Options_that_would_not_work_are_refused(string prefix, MovePhase phase, string reason)
    {
        SharedDatabases.Need();
        await using var cluster = new TestCluster(Spec);

        var refusal = Assert.Throws<OrleansConfigurationException>(() => CasPaxosGrainStorageFactory.Create(
            cluster.Build(0).Services, "tenant", new() { KeyPrefix = prefix, MovePhase = phase }));

        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    private CasPaxosGrainStorageOptions Own(string prefix)
    {
        var options = new CasPaxosGrainStorageOptions { KeyPrefix = prefix, Timeout = Storages.Ample };
        databases.ConnectionStrings.ToList().ForEach(options.ConnectionStrings.Add);
        return options;
    }
}
