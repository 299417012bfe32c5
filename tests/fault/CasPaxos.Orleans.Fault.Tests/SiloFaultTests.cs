using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>
/// Silos in separate processes, with real servers, under load. A server or a silo has a fault. For clients of the
/// running silos, no operation fails, and no second passes without a success, on old and new registers.
/// </summary>
[Trait("Category", "Slow")]
public sealed class SiloFaultTests(FaultCluster cluster, ITestOutputHelper output) : IClassFixture<FaultCluster>
{
    private static readonly TimeSpan Slowness = TimeSpan.FromMilliseconds(300);

    /// <summary>The server of slot 0 also stores the membership of the silos.</summary>
    [Fact]
    [Trait("Category", "Timing")]
    public async Task Nobody_notices_a_server_that_is_slow_paused_killed_or_cut_off_from_a_silo()
    {
        await cluster.HealAsync();
        await using var clients = await SiloClients.OfEachAsync(cluster.Silos, 0, 1, 2);
        var run = new FaultRun(output, clients.Registers, seed: 50);
        var (server, median) = (cluster.Postgres.Servers[0], 0.0);

        await run.DuringAsync(async () =>
        {
            await run.StepAsync("server 0 slow", () => DelayAsync(Slowness), 2000);
            median = run.Median;
            await run.StepAsync("fast again", () => DelayAsync(TimeSpan.Zero), 500);
            await run.StepAsync("paused", server.PauseAsync, 2000);
            await run.StepAsync("it goes on", server.ResumeAsync, 500);
            await run.StepAsync("killed", server.KillAsync, 2000);
            await run.StepAsync("started again", cluster.HealAsync, 500);
            await run.StepAsync("silo 2 cut off from its database", () => SetAsync(ProxyMode.BlackHole, 2..), 2000);
            await run.StepAsync("and from all databases", () => SetAsync(ProxyMode.BlackHole, ..), 2000);
            await run.StepAsync("joined again", () => SetAsync(ProxyMode.Pass, ..), 0);
            Array.ForEach(cluster.Ways[2], static way => way.CutAll()); // These connections have lost data.
        });

        run.AssertGood();
        Timing.RequireBelow(TimeSpan.FromMilliseconds(median), Slowness, "The median operation");

        Task DelayAsync(TimeSpan delay) => Task.Run(() => cluster.Ways.ForEach(ways => ways[0].Delay = delay));

        Task SetAsync(ProxyMode mode, Range slots) =>
            Task.Run(() => Array.ForEach(cluster.Ways[2][slots], way => way.Mode = mode));
    }

    [Fact]
    [Trait("Category", "Timing")]
    public async Task A_silo_is_killed_with_9_and_started_again()
    {
        await cluster.HealAsync();
        await using var others = await SiloClients.OfEachAsync(cluster.Silos, 1, 2);
        await using var all = await SiloClients.OfAllAsync(cluster.Silos, 1);
        var (run, roaming) = (new FaultRun(output, others.Registers, 0), new FaultRun(output, all.Registers, 10));

        await run.DuringAsync(() => roaming.AroundAsync(async () =>
        {
            await run.StepAsync("silo 0 killed", cluster.Silos.Silos[0].KillAsync, 3000);
            await run.StepAsync("silo 0 started again", cluster.Silos.Silos[0].RestartAsync, 500);
        }));

        run.AssertGood();
        roaming.AssertNoFailure();
        roaming.AssertLinearizable();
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
            await run.StepAsync("silo 2 paused", () => Task.Run(zombie.Pause), 3000);
            await run.StepAsync("its acceptor elsewhere", async () => meanwhile = await MovedAsync(), 0);
            await run.StepAsync("silo 2 goes on", () => Task.Run(zombie.Resume), 3000);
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

        await run.AroundAsync(async () =>
        {
            await Task.WhenAll(cluster.Silos.Silos.Select(static silo => silo.KillAsync()));
            await cluster.HealAsync();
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
}
