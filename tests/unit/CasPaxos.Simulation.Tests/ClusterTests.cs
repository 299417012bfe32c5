using CasPaxos.Simulation.Clients;
using CasPaxos.Simulation.Clusters;

namespace CasPaxos.Simulation.Tests;

/// <summary>Seeds of whole clusters that have found faults.</summary>
public sealed class ClusterTests
{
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
    public void A_page_keeps_its_limit_while_the_stores_lack_different_registers() =>
        Assert.Null(ClientRun.Run(ClusterRun.FirstSeedOf("Jobs") + 1021).Violation);

    [Fact]
    public void A_repair_keeps_a_creation_that_only_one_store_has_accepted() =>
        Assert.Null(ClientRun.Run(ClusterRun.FirstSeedOf("Shards") + 30_850).Violation);

    [Fact]
    [Trait("Category", "Slow")]
    public void A_mutant_can_break_the_core_and_the_client_together()
    {
        var result = MutantRunner.Run(MutantCatalog.Find("admitted-despite-lost-mark")!);

        Assert.Contains("a witness has reported a mark that it lacks", result.CaughtBy, StringComparison.Ordinal);
    }
}
