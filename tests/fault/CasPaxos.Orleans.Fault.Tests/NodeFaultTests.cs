using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>Silos with their slots in their own files. The process, the disk or the network of one fails.</summary>
public sealed class NodeFaultTests(ITestOutputHelper output)
{
    /// <summary>Linux behaves like Windows if it misses the refusals in the first 1.5 s of each connection.</summary>
    private const string LateRefusals =
        """
        add table ip windows
        add set ip windows known { type inet_service; flags dynamic; timeout 10s; }
        add set ip windows deaf { type inet_service; flags dynamic; timeout 1500ms; }
        add chain ip windows sent { type filter hook output priority 0; }
        add chain ip windows received { type filter hook input priority 0; }
        add rule ip windows sent tcp flags == syn tcp sport != @known add @known { tcp sport } add @deaf { tcp sport }
        add rule ip windows received tcp flags rst tcp dport @deaf drop
        """;

    /// <summary>The one real kill of the default run.</summary>
    [Fact]
    public async Task A_silo_is_killed_under_load_and_the_history_is_linearizable()
    {
        await using var cluster = await SiloProcessCluster.StartNodesAsync();
        await using var clients = await SiloClients.OfEachAsync(cluster, 1); // Those of silo 0 would wait for timeouts.
        var run = new FaultRun(output, clients.Registers, seed: 1);

        await run.AroundAsync(cluster.Silos[0].KillAsync);

        await run.ReadAllAsync();
        run.AssertLinearizable();
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Timing")]
    public async Task A_node_is_not_missed_while_its_disk_is_full_or_hangs_or_it_is_cut_off()
    {
        Skip.For(await SiloNetwork.SkipReasonAsync() ?? await NodeDisk.SkipReasonAsync());
        await using var network = await SiloNetwork.CreateAsync(3);
        await using var cluster = await SiloProcessCluster.StartNodesAsync(
            new() { Settings = FaultCluster.QuickDetection, Network = network, Disks = DiskKind.Small });
        await cluster.HealAsync();
        await using var clients = await SiloClients.OfEachAsync(cluster, 0, 1, 2);
        var disks = new FaultRun(output, clients.Registers, seed: 80);
        var cut = new FaultRun(output, [.. clients.Registers.Take(2)], seed: 82, victims: [clients.Registers[2]]);

        await disks.DuringAsync(async () =>
        {
            await disks.StepAsync("the disk of node 2 full", cluster.Disks[2].FillAsync, 3000);
            await disks.StepAsync("room again", () => ServesAfterAsync(cluster.Disks[2].EmptyAsync()), 500);
            await disks.StepAsync("its disk hangs", cluster.Disks[2].FreezeAsync, 5000);
            await disks.StepAsync("it answers again", () => ServesAfterAsync(cluster.Disks[2].ThawAsync()), 500);
        });
        await cut.DuringAsync(async () =>
        {
            await cut.StepAsync("node 2 cut off", () => network.CutAsync(2), 8000);
            await cut.StepAsync("joined again", () => network.JoinAsync(2), 1000);
        });

        disks.AssertGood();
        cut.AssertGood();

        async Task ServesAfterAsync(Task repair)
        {
            await repair;
            await Eventually.ReachedAsync(() => clients.Clients[0].StatusAsync(), status => status.Slots[2].Serves);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_crashed_silo_is_evicted_for_refusals_that_come_as_late_as_on_Windows()
    {
        Skip.For(await SiloNetwork.SkipReasonAsync() ?? (File.Exists("/usr/sbin/nft") ? null : "No nftables."));
        await using var network = await SiloNetwork.CreateAsync(3);
        await using var cluster = await SiloProcessCluster.StartNodesAsync(new() { Network = network });
        await cluster.HealAsync();
        await Task.WhenAll(network.FilterAsync(silo: 0, LateRefusals), network.FilterAsync(silo: 1, LateRefusals));

        await cluster.Silos[2].KillAsync();

        var logs = await Eventually.ReachedAsync(
            () => Task.FromResult(cluster.Silos[0].ReadLog() + cluster.Silos[1].ReadLog()),
            static text => text.Contains(" is evicted. ", StringComparison.Ordinal));
        Assert.Contains("is evicted. Its ports refuse connections", logs, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Both_sides_of_a_cut_write_after_the_node_between_them_has_restarted()
    {
        Skip.For(await SiloNetwork.SkipReasonAsync());
        await using var network = await SiloNetwork.CreateAsync(3);
        await using var cluster = await SiloProcessCluster.StartNodesAsync(new()
        {
            // Nobody is evicted, so the cut stays a cut between two active silos.
            Settings = new Dictionary<string, string> { ["Silo:ProbeTimeout"] = "00:01:00" },
            Network = network,
        });
        await cluster.HealAsync();
        await using var clients = await SiloClients.OfEachAsync(cluster, 0, 1);
        await cluster.Silos[2].StopAsync();
        await WriteOnBothSidesAsync(); // This would give slot 2 an acceptor on one of the others.

        await network.CutAsync(0, 1);
        await cluster.Silos[2].RestartAsync();

        await WriteOnBothSidesAsync();

        Task WriteOnBothSidesAsync() => Task.WhenAll(clients.Registers.Select((registers, side) =>
            Eventually.ReachedAsync(
                () => registers.PutAsync(new RegisterKey($"side/{side}"), new byte[1]),
                outcome => outcome is Outcome.Applied)));
    }
}
