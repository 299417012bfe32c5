using CasPaxos.Simulation.Clients;
using CasPaxos.Simulation.Clusters;

namespace CasPaxos.Simulation.Tests;

/// <summary>The simulation of the shipped backups, catch-up, sweeps and listings.</summary>
public sealed class JobTests
{
    /// <summary>A workload whose job did nothing would have no violation either.</summary>
    [Theory]
    [InlineData("Backups", "The file shows one moment")]
    [InlineData("Backups", "A restore into a new cluster")]
    [InlineData("CatchUp", " installs ")]
    [InlineData("CatchUp", "is whole as of")]
    [InlineData("Erasure", "is Erased")]
    [InlineData("Jobs", "adopts epoch 3")]
    [InlineData("Shards", "begins: a cleaning")]
    [InlineData("Races", "has read a whole cut")]
    [InlineData("Changes", "gets the position")]
    [InlineData("Loads", "has loaded")]
    [InlineData("Rollback", "know of later changes")]
    public void The_first_seeds_of_a_workload_do_its_work_without_a_violation(string workload, string work)
    {
        var runs = Enumerable.Range(0, 10).Select(number => ClientRun.Draw(ClusterRun.FirstSeedOf(workload) + number));

        Assert.Contains(runs, run =>
        {
            Assert.Null(run.Violation);
            return Array.Exists(run.Lines, line => line.Text.Contains(work, StringComparison.Ordinal));
        });
    }

    [Fact]
    public void A_page_keeps_its_limit_while_the_stores_lack_different_registers() =>
        Assert.Null(ClientRun.Run(ClusterRun.FirstSeedOf("Jobs") + 1021).Violation);

    [Fact]
    public void A_repair_keeps_a_creation_that_only_one_store_has_accepted() =>
        Assert.Null(ClientRun.Run(ClusterRun.FirstSeedOf("Shards") + 30_850).Violation);

    [Fact]
    public void A_failed_assertion_is_a_violation_although_nobody_throws()
    {
        var world = new ClientWorld(seed: 1);

        world.Play(() => Task.FromResult(Invariant.Holds(world.Seed == 2, "one is two")));

        Assert.Contains("one is two", world.Violation, StringComparison.Ordinal);
    }
}
