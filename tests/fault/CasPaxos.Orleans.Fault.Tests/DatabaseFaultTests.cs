using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>A database fails under load. The clients of all silos must not notice this.</summary>
[Collection(FaultCollection.Name)]
[Trait("Category", "Slow")]
[Trait("Category", "Timing")]
public sealed class DatabaseFaultTests(FaultCluster cluster, ITestOutputHelper output)
{
    /// <summary>The server of slot 0 also stores the membership of the silos.</summary>
    [Fact]
    public async Task A_server_is_killed_with_9_and_started_again()
    {
        await cluster.HealAsync();
        await using var clients = await SiloClients.OfEachAsync(cluster.Silos, 0, 1, 2);
        var run = new FaultRun(output, clients.Registers, seed: 50);
        var server = cluster.Postgres.Servers[0];

        await run.DuringAsync(async () =>
        {
            await run.StepAsync("server 0 killed", server.KillAsync, 3000);
            await run.StepAsync("server 0 started again", server.RestartAsync, 2000);
        });

        run.AssertGood();
    }

    [Fact]
    public async Task A_server_is_paused_and_goes_on()
    {
        await cluster.HealAsync();
        await using var clients = await SiloClients.OfEachAsync(cluster.Silos, 0, 1, 2);
        var run = new FaultRun(output, clients.Registers, seed: 60);
        var server = cluster.Postgres.Servers[2];

        await run.DuringAsync(async () =>
        {
            await run.StepAsync("server 2 paused", server.PauseAsync, 3000);
            await run.StepAsync("server 2 goes on", server.ResumeAsync, 2000);
        });

        run.AssertGood();
    }
}
