using CasPaxos.Orleans;
using CasPaxos.Registers.Proposers;
using CasPaxos.Testing;
using CasPaxos.Testing.Databases;
using Orleans.TestingHost;

namespace CasPaxos.Client.Tests;

/// <summary>A dump locks the tables of a replica, whose acceptor grain runs on only one of the silos.</summary>
[Trait("Category", "Slow")]
public sealed class LockedTablesTests
{
    [Fact]
    public async Task The_grains_of_every_silo_wait_for_the_dump()
    {
        Skip.For(MariaDbServer.SkipReason);
        await using var server = await DatabaseAdmin.StartAsync(DatabaseProduct.MariaDb);
        await server.QueryAsync("CREATE DATABASE shop");
        var database = server.ConnectionString("shop");
        Assert.Equal(0, (await Cli.RunAsync(["init", "--direct", database, "--timeout", "60"])).ExitCode);
        var builder = new InProcessTestClusterBuilder(2);
        builder.Options.ConfigureFileLogging = false;
        builder.ConfigureSilo((_, silo) => silo
            .AddCasPaxos(options => options.Slots.Add(new CasPaxosSlotOptions { ConnectionString = database }))
            .AddCasPaxosGrainStorageAsDefault());
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        var notes = Enumerable.Range(0, 20).Select(i => cluster.Client.GetGrain<IIntegerNoteGrain>(i)).ToList();
        await Task.WhenAll(notes.Select(static note => note.SetAsync("before")));
        Task writing;

        await using (await server.LockTablesAsync("shop"))
        {
            writing = Task.WhenAll(notes.Select(static note => note.SetAsync("during")));
            await Task.Delay(2 * Deadline.SilenceMax);

            Assert.False(writing.IsCompletedSuccessfully);
        }

        await writing;
    }
}
