using System.Diagnostics;
using CasPaxos.Orleans.Fault.Tests;
using CasPaxos.Registers;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Orleans clusters that store their own state. Each silo has its own process.</summary>
[Collection(Collection)]
[Trait("Category", "Slow")]
public sealed class ClusterTests(ITestOutputHelper output)
{
    /// <summary>These tests run one after the other, because each needs the whole machine.</summary>
    public const string Collection = "clusters";

    /// <summary>With Orleans' defaults, a killed silo delays silos that join for so long.</summary>
    private static readonly TimeSpan StaleByDefault = TimeSpan.FromSeconds(90);

    [Fact]
    public async Task Five_silos_of_which_three_have_a_slot_keep_all_that_Orleans_has_to_keep()
    {
        await using var cluster = await NodeCluster.StartAsync(silos: 5, nodes: 3);
        using var client = await cluster.ConnectAsync(1);
        var grains = client.Services.GetRequiredService<IGrainFactory>();

        // An acceptor that is needed before its own silo has joined starts on another silo, and moves later.
        var registers = (GrainRegisterClient)client.Services.GetRequiredService<IRegisterClient>();
        var status = await Eventually.ReachedAsync(
            () => registers.StatusAsync(),
            status => status.Slots.All(slot => slot.Serves && slot.Acceptors[0].AtHome));
        Assert.Equal([0, 1, 2, null, null], status.Silos.OrderBy(silo => silo.Name).Select(silo => silo.Slot));

        var notes = Enumerable.Range(0, 20).Select(number => grains.GetGrain<INoteGrain>($"note {number}")).ToList();
        await Task.WhenAll(notes.Select((note, number) => note.WriteAsync($"text {number}")));
        await notes[0].RemindAsync("the reminder");
        await Eventually.HoldsAsync(async () => await notes[0].ReadAsync() == "the reminder");

        await client.StopAsync();
    }

    [Fact]
    [Trait("Category", "Timing")]
    public async Task Nodes_that_are_killed_stopped_or_gone_for_good_are_not_missed()
    {
        await using var cluster = await NodeCluster.StartAsync();
        var clients = await cluster.ConnectToEachAsync(0, 1);
        IRegisterClient[] registers =
            [.. clients.Select(client => client.Services.GetRequiredService<IRegisterClient>())];
        var run = new FaultRun(output, registers, seed: 1);

        await run.DuringAsync(async () =>
        {
            await run.StepAsync("node 2 killed", cluster.Silos[2].KillAsync, 3000);
            await run.StepAsync("node 2 started again", () => RestartAsync(cluster, 2), 1500);
            await run.StepAsync("node 2 stopped where it is", () => PauseAsync(cluster, 2), 3000);
            await run.StepAsync("node 2 goes on", () => ResumeAsync(cluster, 2), 1500);
        });
        run.AssertGood();

        // All silos are killed, and one never comes back.
        await Task.WhenAll(cluster.Silos.Select(silo => silo.KillAsync()));
        Directory.Delete(cluster.DataOf(2), recursive: true);
        await using var stalls = new MachineStalls();
        var clock = Stopwatch.StartNew();
        cluster.Start(1, 0);
        await cluster.WaitUntilReadyAsync(0, 1);
        output.WriteLine($"two of three ready {clock.Elapsed} after a kill of all");
        Timing.RequireBelow(clock.Elapsed, StaleByDefault + stalls.Excess, "The start after a kill of all");
        await run.ReadAllAsync();
        run.AssertNoFailure();
        run.AssertLinearizable();
        foreach (var client in clients)
        {
            await client.StopAsync();
            client.Dispose();
        }
    }

    private static async Task RestartAsync(NodeCluster cluster, int silo)
    {
        cluster.Start(silo);
        await cluster.WaitUntilReadyAsync(silo);
    }

    private static Task PauseAsync(NodeCluster cluster, int silo)
    {
        cluster.Silos[silo].Pause();
        return Task.CompletedTask;
    }

    private static Task ResumeAsync(NodeCluster cluster, int silo)
    {
        cluster.Silos[silo].Resume();
        return Task.CompletedTask;
    }
}
