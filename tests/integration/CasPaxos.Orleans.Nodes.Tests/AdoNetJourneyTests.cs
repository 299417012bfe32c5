using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>An application in its own process, with slots in PostgreSQL, in ADO.NET storage and in a file.</summary>
[Collection(ClusterTests.Collection)]
public sealed class AdoNetJourneyTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_state_and_a_reminder_outlast_kills_of_the_database_and_the_silo_in_an_AdoNet_slot()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var database = await PostgresServer.StartAsync();
        await using var storage = await PostgresServer.StartAsync();
        await storage.ExecuteAsync(
            await File.ReadAllTextAsync(Checkout.PathOf("sql", "orleans-storage", "postgresql.sql")));
        await using var cluster = new NodeCluster(silos: 1, nodes: 1, nodes => new()
        {
            [SiloProgram.Initializes] = "true",
            [SiloProgram.Storage] = storage.ConnectionString(),
            ["CasPaxos__Slots__0__ConnectionString"] = database.ConnectionString(),
            ["CasPaxos__Slots__1__GrainStorage"] = SiloProgram.Storage,
            ["CasPaxos__Slots__1__Incarnation"] = Guid.NewGuid().ToString(),
            ["CasPaxos__Slots__2__Node"] = nodes[0].OriginalString,
        });

        await VisitAsync(cluster, async grains =>
        {
            await grains.GetGrain<INoteGrain>("a").WriteAsync("before");
            var reminded = grains.GetGrain<INoteGrain>("b");
            await reminded.RemindAsync("later");
            await Eventually.HoldsAsync(async () => await reminded.ReadAsync() == "later");
            await database.KillAsync(); // From here on, every quorum includes the ADO.NET slot.
            await grains.GetGrain<INoteGrain>("a").WriteAsync("kept");
        });

        await VisitAsync(cluster, async grains =>
        {
            Assert.Equal("kept", await grains.GetGrain<INoteGrain>("a").ReadAsync());
            await database.RestartAsync(); // Only the two other slots can list reminders.
            var reminded = grains.GetGrain<INoteGrain>("b");
            await Eventually.HoldsAsync(async () => await Record.ExceptionAsync(reminded.ListAsync) is null);
            Assert.Equal(["later"], await reminded.ListAsync());
        });
    }

    /// <summary>Starts the silo, uses its grains through a new client, and kills it.</summary>
    private static async Task VisitAsync(NodeCluster cluster, Func<IGrainFactory, Task> use)
    {
        cluster.Start(0);
        await cluster.WaitUntilReadyAsync(0);
        using var client = await cluster.ConnectAsync(0);
        await use(client.Services.GetRequiredService<IGrainFactory>());
        await client.StopAsync();
        await cluster.Silos[0].KillAsync();
    }
}
