using CasPaxos.Simulation.Clients;
using CasPaxos.Simulation.Clusters;

namespace CasPaxos.Simulation.Tests;

/// <summary>The simulation of the shipped rejoin (rules R1 to R6).</summary>
public sealed class RejoinTests
{
    /// <summary>A workload whose job did nothing would have no violation either.</summary>
    [Fact]
    public void The_first_seeds_let_replicas_rejoin_beside_former_primaries_without_a_violation()
    {
        var runs = Enumerable.Range(0, 5).Select(i => ClientRun.Draw(ClusterRun.FirstSeedOf("Rejoins") + i)).ToList();

        Assert.All(runs, static run => Assert.Null(run.Violation));
        Assert.All(
            ["Reconcile", "Finish", "former primary: Accept"],
            work => Assert.Contains(
                runs.SelectMany(static run => run.Lines), line => line.Text.Contains(work, StringComparison.Ordinal)));
    }
}
