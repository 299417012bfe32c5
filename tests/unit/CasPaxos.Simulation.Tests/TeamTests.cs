using CasPaxos.Simulation.Growing;

namespace CasPaxos.Simulation.Tests;

public sealed class TeamTests
{
    [Fact]
    public void Registers_move_between_teams_and_back_without_a_violation()
    {
        var total = new Statistics();
        for (var seed = TeamJudge.FirstSeed; seed < TeamJudge.FirstSeed + 6; seed++)
        {
            var result = SeedRunner.Run(seed);

            Assert.False(result.IsViolation, result.IsViolation ? SeedRunner.Explain(seed) : null);
            total.Add(result.Statistics);
        }

        Assert.All(
            [
                Count.TeamsFormed, Count.RegistersHandedBack, Count.HandOversTakenBack, Count.LeftoversDropped,
                Count.TeamsCleaned, Count.RegistersErased, Count.PagesListed, Count.CutsRead,
            ],
            count => Assert.True(total[count] > 0));
    }

    [Fact]
    public void A_seed_with_teams_always_gives_the_same_run() =>
        Assert.Equal(SeedRunner.Explain(TeamJudge.FirstSeed + 1), SeedRunner.Explain(TeamJudge.FirstSeed + 1));

    [Fact]
    public void A_large_cluster_comes_to_rest_with_equal_shares_and_moves_little()
    {
        var run = new GrowthRun(seed: 1);

        Assert.Null(run.FindViolation());
        Assert.InRange(run.Members, 100, 300);
        Assert.InRange(run.Judge.Moved, 4000, 1.2 * run.Judge.Minimum);
    }
}
