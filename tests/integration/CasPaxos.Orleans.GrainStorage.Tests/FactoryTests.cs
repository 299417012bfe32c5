using CasPaxos.Orleans.Storage;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>Wrappers create storages of their own, while the silo runs.</summary>
[Collection(SharedDatabasesTests.Name)]
public sealed class FactoryTests(SharedDatabases databases)
{
    [Fact]
    public async Task Storages_of_tenants_keep_their_states_apart()
    {
        SharedDatabases.Need();
        using var host = Build();
        await host.StartAsync();
        var grain = Storages.NewGrain();
        var shared = CasPaxosGrainStorageFactory.Create(host.Services, "shared");

        await shared.SetAsync(grain, "on the service");
        await CasPaxosGrainStorageFactory.Create(host.Services, "ada", Own("ada")).SetAsync(grain, "of ada");

        Assert.Equal("on the service", await shared.TextAsync(grain));
        Assert.Equal(
            "of ada", await CasPaxosGrainStorageFactory.Create(host.Services, "again", Own("ada")).TextAsync(grain));
        Assert.Null(await CasPaxosGrainStorageFactory.Create(host.Services, "bob", Own("bob")).TextAsync(grain));
        await host.StopAsync();
    }

    [Theory]
    [InlineData("a/b", MovePhase.None, "KeyPrefix: 'a/b'")]
    [InlineData("open", MovePhase.None, "could change its states under 'open/'")]
    [InlineData("grains", MovePhase.Done, "AddCasPaxosGrainStorage can move")]
    public void Options_that_would_not_work_are_refused(string prefix, MovePhase phase, string reason)
    {
        SharedDatabases.Need();
        using var host = Build();

        var refusal = Assert.Throws<OrleansConfigurationException>(() => CasPaxosGrainStorageFactory.Create(
            host.Services, "tenant", new() { KeyPrefix = prefix, MovePhase = phase }));

        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    private CasPaxosGrainStorageOptions Own(string prefix)
    {
        var options = new CasPaxosGrainStorageOptions { KeyPrefix = prefix, Timeout = Storages.Ample };
        databases.ConnectionStrings.ToList().ForEach(options.ConnectionStrings.Add);
        return options;
    }

    private IHost Build() => new HostBuilder().UseOrleans(silo => silo
        .UseLocalhostClustering(FreePorts.Next(), gatewayPort: 0, serviceId: "factory")
        .AddCasPaxos(options => databases.ConnectionStrings.ToList()
            .ForEach(slot => options.Slots.Add(new() { ConnectionString = slot })))
        .AddCasPaxosGrainStorageAsDefault()
        .Services.Configure<CasPaxosGrainStorageOptions>("shared", options => options.Timeout = Storages.Ample))
        .Build();
}
