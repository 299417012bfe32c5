using CasPaxos.Simulation.Clients;
using CasPaxos.Simulation.Clusters;

namespace CasPaxos.Simulation.Tests;

/// <summary>The seeds of whole clusters, with the shipped code for members and marks.</summary>
public sealed class ClusterTests
{
    [Theory]
    [InlineData("Stores", "returns from")]
    [InlineData("Members", "adopts epoch 3")]
    [InlineData("Marks", "is unfit")]
    [InlineData("Storage", "is replaced by the standby")]
    public void A_workload_has_its_faults_and_no_violation(string workload, string happening)
    {
        var runs = Enumerable.Range(0, 6).Select(i => ClientRun.Draw(ClusterRun.FirstSeedOf(workload) + i)).ToList();

        Assert.All(runs, static run => Assert.Null(run.Violation));
        Assert.Contains(
            runs.SelectMany(static run => run.Lines), line => line.Text.Contains(happening, StringComparison.Ordinal));
    }

    [Fact]
    public void A_read_only_witness_keeps_a_standby_that_lags_from_being_confirmed()
    {
        var (violation, _, lines) = ClientRun.Draw(ClusterRun.FirstSeedOf("Marks") + 3);

        Assert.Null(violation);
        Assert.Contains(
            lines, static line => line.To == "tool" && line.Text.EndsWith("read-only.", StringComparison.Ordinal));
        Assert.DoesNotContain(lines, static line => line.Text == "Confirm");
    }

    [Fact]
    public void A_standby_from_the_middle_of_the_init_is_refilled()
    {
        var (violation, _, lines) = ClientRun.Draw(ClusterRun.FirstSeedOf("Members") + 765);

        Assert.Null(violation);
        Assert.Contains(
            lines, static line => line.Text.Contains("not completely initialised", StringComparison.Ordinal));
        Assert.Contains(lines, static line => line.Text == "Refill");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void A_mutant_can_break_the_core_and_the_client_together()
    {
        var result = MutantRunner.Run(MutantCatalog.Find("admitted-despite-lost-mark")!);

        Assert.Contains("a witness has reported a mark that it lacks", result.CaughtBy, StringComparison.Ordinal);
    }
}
