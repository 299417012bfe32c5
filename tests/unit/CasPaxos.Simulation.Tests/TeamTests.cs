using CasPaxos.Simulation.Clients;
using CasPaxos.Simulation.Clusters;
using CasPaxos.Simulation.Growing;

namespace CasPaxos.Simulation.Tests;

public sealed class TeamTests
{
    [Fact]
    public void A_seed_with_teams_always_gives_the_same_run()
    {
        var seed = ClusterRun.FirstSeedOf("Shards") + 1;

        Assert.Equal(ClientRun.Run(seed), ClientRun.Run(seed));
    }

    [Fact]
    public void A_large_cluster_comes_to_rest_with_equal_shares_and_moves_little()
    {
        var run = new GrowthRun(seed: 1);

        Assert.Null(run.FindViolation());
        Assert.InRange(run.Members, 100, 300);
        Assert.InRange(run.Judge.Moved, 4000, 1.2 * run.Judge.Minimum);
    }
}
