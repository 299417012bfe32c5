using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>
/// Silos in separate processes, with real servers, under load. One silo has a fault. For clients of the others, no
/// operation fails, and no second passes without a success, on old and new registers.
/// </summary>
[Collection(FaultCollection.Name)]
[Trait("Category", "Slow")]
public sealed class SiloFaultTests(FaultCluster cluster, ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", "Timing")]
    public async Task A_silo_is_killed_with_9_and_started_again()
    {
        await cluster.HealAsync();
        await using var clients = await SiloClients.OfEachAsync(cluster.Silos, 1, 2);
        var run = new FaultRun(output, clients.Registers, seed: 0);

        await run.DuringAsync(async () =>
        {
            await run.StepAsync("silo 0 killed", cluster.Silos.Silos[0].KillAsync, 3000);
            await run.StepAsync("silo 0 started again", cluster.Silos.Silos[0].RestartAsync, 1500);
        });

        run.AssertGood();
    }

    [Fact]
    public async Task Clients_of_all_silos_do_not_notice_that_one_is_killed()
    {
        await cluster.HealAsync();
        await using var clients = await SiloClients.OfAllAsync(cluster.Silos, 3);
        var run = new FaultRun(output, clients.Registers, seed: 10);

        await run.DuringAsync(async () =>
        {
            await run.StepAsync("silo 1 killed", cluster.Silos.Silos[1].KillAsync, 3000);
            await run.StepAsync("silo 1 started again", cluster.Silos.Silos[1].RestartAsync, 1500);
        });

        run.AssertNoFailure();
        run.AssertLinearizable();
    }

    [Fact]
    [Trait("Category", "Timing")]
    public async Task A_silo_that_stands_still_until_it_is_declared_dead_does_no_harm_when_it_goes_on()
    {
        await cluster.HealAsync();
        await using var clients = await SiloClients.OfEachAsync(cluster.Silos, 0, 1);
        await using var victims = await SiloClients.OfEachAsync(cluster.Silos, 2);
        var zombie = cluster.Silos.Silos[2];
        var run = new FaultRun(output, clients.Registers, seed: 20, victims.Registers);
        var meanwhile = await clients.Clients[0].StatusAsync();

        await run.DuringAsync(async () =>
        {
            await run.StepAsync("silo 2 paused", () => Pause(zombie), 3000);
            await run.StepAsync("its acceptor elsewhere", async () => meanwhile = await MovedAsync(), 0);
            await run.StepAsync("silo 2 goes on", () => Resume(zombie), 3000);
        });
        // Otherwise it would run for a minute or two more, until it finds that it was declared dead.
        await zombie.KillAsync();

        // The other silos may need more time to declare it dead if they are busy themselves.
        Task<ServiceStatus> MovedAsync() => Eventually.ReachedAsync(
            () => clients.Clients[0].StatusAsync(),
            status => status.Slots[2] is { Serves: true, Acceptors: [{ AtHome: false }, ..] });

        // By then, its acceptor was on another silo. So there were two activations of it for a while.
        output.WriteLine(SiloProcessCluster.Describe(meanwhile));
        run.AssertGood();
    }

    [Fact]
    public async Task All_silos_are_killed_and_started_again_and_nothing_acknowledged_is_lost()
    {
        await cluster.HealAsync();
        await using var clients = await SiloClients.OfAllAsync(cluster.Silos, 3);
        var run = new FaultRun(output, clients.Registers, seed: 30);

        await run.DuringAsync(async () =>
        {
            await run.StepAsync("all silos killed", KillAllAsync, 500);
            await run.StepAsync("all silos started again", () => cluster.HealAsync(), 2000);
        });
        await run.ReadAllAsync();

        run.AssertLinearizable();
    }

    [Fact]
    public async Task All_silos_are_stopped_in_order_one_after_the_other_and_started_again()
    {
        await cluster.HealAsync();
        await using var clients = await SiloClients.OfAllAsync(cluster.Silos, 3);
        var run = new FaultRun(output, clients.Registers, seed: 40);

        await run.DuringAsync(async () =>
        {
            foreach (var silo in cluster.Silos.Silos)
            {
                await run.StepAsync("a silo stopped", silo.StopAsync, 300);
                await run.StepAsync("and started again", silo.RestartAsync, 1000);
            }
        });

        run.AssertNoFailure();
        run.AssertLinearizable();
    }

    private Task KillAllAsync() => Task.WhenAll(cluster.Silos.Silos.Select(silo => silo.KillAsync()));

    private static Task Pause(SiloProcess silo)
    {
        silo.Pause();
        return Task.CompletedTask;
    }

    private static Task Resume(SiloProcess silo)
    {
        silo.Resume();
        return Task.CompletedTask;
    }
}
