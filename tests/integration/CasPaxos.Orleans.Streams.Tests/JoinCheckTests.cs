using CasPaxos.Orleans.Nodes.Tests.Upgrading;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>Rule F8 with Orleans' own membership. The suite of nodes has the same with ours.</summary>
public sealed class JoinCheckTests
{
    [Fact]
    public async Task A_silo_on_databases_refuses_an_older_one_that_has_missed_the_first_question()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var scope = new TestScope();
        var postgres = scope.AddServer(await PostgresTestCluster.ShareAsync());
        var cluster = await scope.StartClusterAsync(
            new() { Store = new TestStore.Postgres(postgres), Configure = MakeOlder });

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => cluster.AddSiloAsync(
            static silo => silo.Services.AddSingleton(static services =>
            {
                var check = ActivatorUtilities.CreateInstance<JoinCheck>(services);
                check.EarlyTimeout = TimeSpan.Zero;
                return check;
            })));

        Assert.Contains("runs version 0.7.1 of", refusal.Message);
        await cluster.Silo.Get<IRegisterClient>().Register<int>(new RegisterKey("unharmed")).WriteAsync(1);

        // The refused silo keeps its sockets in this process. Once it is disposed, this stop would wait for it.
        await cluster.Silo.DisposeAsync();
    }

    [Fact]
    public async Task A_silo_with_only_a_provider_joins_a_plain_one_and_refuses_an_older_one()
    {
        await using var scope = new TestScope();
        var cluster = await scope.StartClusterAsync(new() { Store = new TestStore.Memory() });
        await cluster.AddSiloAsync(static silo => MakeOlder(silo.AddCasPaxosGrainStorage("states")));

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(
            () => cluster.AddSiloAsync(static silo => silo.AddCasPaxosGrainStorage("states")));

        Assert.Contains("runs version 0.7.1 of", refusal.Message);
    }

    private static void MakeOlder(ISiloBuilder silo) =>
        silo.Services.AddSingleton<IGrainPropertiesProvider>(new VersionLabel("0.7.1"));
}
