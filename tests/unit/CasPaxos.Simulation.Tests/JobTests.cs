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
    public void A_failed_assertion_is_a_violation_although_nobody_throws()
    {
        var world = new ClientWorld(seed: 1);

        world.Play(() => Task.FromResult(Invariant.Holds(world.Seed == 2, "one is two")));

        Assert.Contains("one is two", world.Violation, StringComparison.Ordinal);
    }

    /// <summary>The simulator's own drivers catch these too, and faster.</summary>
    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("Backups", "snapshot-without-hold")]
    [InlineData("Backups", "hold-never-expires")]
    [InlineData("Backups", "expired-hold-counts")]
    [InlineData("Backups", "hold-repeated")]
    [InlineData("Backups", "cut-takes-first-row")]
    [InlineData("Backups", "cut-ignores-tombstones")]
    [InlineData("Backups", "cut-skips-damage")]
    [InlineData("Backups", "cut-beyond-a-page")]
    [InlineData("Backups", "cut-reads-live-rows")]
    [InlineData("Backups", "creation-not-saved")]
    [InlineData("Backups", "load-by-a-minority")]
    [InlineData("CatchUp", "install-from-a-minority")]
    [InlineData("CatchUp", "install-drops-promise")]
    [InlineData("CatchUp", "install-over-newer-row")]
    [InlineData("CatchUp", "lone-row-is-passed")]
    [InlineData("CatchUp", "comparison-ignores-ballots")]
    [InlineData("CatchUp", "comparison-takes-a-neighbour")]
    [InlineData("CatchUp", "whole-one-short")]
    public void The_shipped_jobs_catch_a_mutant_of_the_core(string workload, string name)
    {
        var mutant = MutantCatalog.Find(name)! with { From = ClusterRun.FirstSeedOf(workload) };

        Assert.NotNull(SeedReport.Client.Hunt(mutant, first: 1, seedsMax: 1000).Seed);
    }
}
