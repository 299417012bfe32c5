using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>Lost stores are replaced by empty ones, while silos die and pause (rule 18).</summary>
[Trait("Category", "Slow")]
public sealed class MemberFaultTests(ITestOutputHelper output)
{
    /// <summary>A silo without a slot. It sleeps through several changes.</summary>
    private const int Sleeper = 3;

    [Fact]
    public async Task Every_store_is_lost_once_and_replaced_and_nothing_is_lost()
    {
        await using var cluster = await SiloProcessCluster.StartNodesAsync(
            new SiloProcessClusterOptions { Silos = 4, Settings = FaultCluster.QuickDetection });
        await using var clients = await SiloClients.OfAllAsync(cluster, 3);
        await using var sleepers = await SiloClients.OfEachAsync(cluster, Sleeper);
        var run = new FaultRun(output, clients.Registers, seed: 90, sleepers.Registers);

        await run.DuringAsync(async () =>
        {
            await run.StepAsync("store 0 lost", () => cluster.LoseAsync(0), 300);
            await run.StepAsync("replaced", () => cluster.ReplaceAsync(slot: 0, silo: 0), 300);
            cluster.Silos[Sleeper].Pause();
            await run.StepAsync("store 1 lost", () => cluster.LoseAsync(1), 300);
            await run.StepAsync("replaced", () => cluster.ReplaceAsync(slot: 1, silo: 1), 300);
            await run.StepAsync("store 2 lost", () => cluster.LoseAsync(2), 300);
            await run.StepAsync("replaced by two commands", () => ReplaceInTwoAsync(cluster), 300);
            cluster.Silos[Sleeper].Resume();
            await run.StepAsync("silo 3 awake after two changes", () => Task.CompletedTask, 3000);
        });

        run.AssertNoFailure();
        await run.ReadAllAsync();
        run.AssertLinearizable();
    }

    /// <summary>Kills the command that begins the change, and continues with another one.</summary>
    private static async Task ReplaceInTwoAsync(SiloProcessCluster cluster)
    {
        await cluster.StartNodeAsync(2);
        var node = cluster.Nodes[2].GetLeftPart(UriPartial.Authority);
        await using (var first = cluster.StartCommand($"cluster replace --slot 2 --with {node} --rate 10"))
        {
            while (!first.ReadLog().Contains("copied", StringComparison.Ordinal))
            {
                Assert.True(first.Id is not null, first.ReadLog());
                await Task.Delay(50);
            }

            await first.KillAsync();
        }

        await cluster.ChangeMembersAsync("resume --rate 2000"); // Otherwise the change keeps its low rate.
        await cluster.Silos[2].WaitUntilReadyAsync();
    }
}
