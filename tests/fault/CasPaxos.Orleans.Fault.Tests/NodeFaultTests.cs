using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>Silos with their slots in their own files. The disk or the network of one of them fails.</summary>
[Trait("Category", "Slow")]
[Trait("Category", "Timing")]
public sealed class NodeFaultTests(NodeFaultCluster cluster, ITestOutputHelper output)
    : IClassFixture<NodeFaultCluster>
{
    private const int Victim = NodeFaultCluster.Victim;

    [Fact]
    public Task A_node_with_a_full_disk_is_not_missed_and_serves_again_when_there_is_room() => IsNotMissedAsync(
        seed: 80,
        run => run.StepAsync("the disk of node 2 full", cluster.Disk.FillAsync, 4000),
        run => run.StepAsync("room again", cluster.Disk.EmptyAsync, 2000));

    [Fact]
    public Task A_node_whose_disk_hangs_is_not_missed_and_serves_again_when_it_answers() => IsNotMissedAsync(
        seed: 81,
        run => run.StepAsync("the disk of node 2 hangs", cluster.Disk.FreezeAsync, 5000),
        run => run.StepAsync("it answers again", cluster.Disk.ThawAsync, 2000));

    [Fact]
    public async Task A_node_cut_off_from_the_others_does_no_harm()
    {
        await cluster.HealAsync();
        await using var clients = await SiloClients.OfEachAsync(cluster.Silos, 0, 1);
        await using var victims = await SiloClients.OfEachAsync(cluster.Silos, Victim);
        var run = new FaultRun(output, clients.Registers, seed: 82, victims.Registers);

        await run.DuringAsync(async () =>
        {
            await run.StepAsync("node 2 cut off", () => cluster.Network.CutAsync(Victim), 8000);
            await run.StepAsync("joined again", () => cluster.Network.JoinAsync(Victim), 2000);
        });

        run.AssertGood();
    }

    private async Task IsNotMissedAsync(int seed, params Func<FaultRun, Task>[] steps)
    {
        await cluster.HealAsync();
        await using var clients = await SiloClients.OfEachAsync(cluster.Silos, 0, 1, 2);
        var run = new FaultRun(output, clients.Registers, seed);

        await run.DuringAsync(async () =>
        {
            foreach (var step in steps)
            {
                await step(run);
            }
        });

        run.AssertGood();
        await Eventually.ReachedAsync(
            () => clients.Clients[0].StatusAsync(), status => status.Slots[Victim] is { Serves: true });
    }
}
