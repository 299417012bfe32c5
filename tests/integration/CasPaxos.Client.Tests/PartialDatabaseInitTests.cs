using CasPaxos.Testing;
using Orleans.TestingHost;

namespace CasPaxos.Client.Tests;

/// <summary>An init cannot see the settings of silos, so the first silo notices the databases left out.</summary>
public sealed class PartialDatabaseInitTests
{
    [Fact]
    public async Task Silos_do_not_begin_with_one_of_three_databases_but_go_on_with_a_cluster_in_use()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var one =
            await PostgresTestCluster.StartAsync(1, server: new PostgresServerOptions { InMemory = true });
        var server = one.Servers[0];
        string[] all =
            [one.ConnectionStrings[0], await server.CreateDatabaseAsync("b"), await server.CreateDatabaseAsync("c")];

        var refusal = await Assert.ThrowsAnyAsync<Exception>(() => StartAsync(all));

        Assert.Matches("only one copy.*caspaxos cluster add", $"{refusal}");
        await (await StartAsync(all[..1])).DisposeAsync();
        Assert.Equal(0, (await CliProcess.RunAsync(["put", "key", "value", "--direct", all[0]])).ExitCode);
        await (await StartAsync(all)).DisposeAsync();
    }

    private static Task<InProcessTestCluster> StartAsync(string[] databases) => AdoNetSource.StartSiloAsync(
        silo => silo.AddCasPaxosGrainStorageAsDefault(options =>
        {
            Array.ForEach(databases, options.ConnectionStrings.Add);
            options.AllowSharedServer = true;
            options.Timeout = TimeSpan.FromSeconds(30); // For a busy machine.
        }));
}
