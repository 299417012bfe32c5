using CasPaxos.Simulation.Healing;

namespace CasPaxos.Simulation.Tests;

public sealed class HealingTests
{
    [Fact]
    public void A_cluster_heals_without_loss_comes_to_rest_and_a_seed_always_gives_the_same_run()
    {
        var results = Enumerable.Range(0, 100).Select(static seed => HealingRun.Run(seed)).ToList();

        Assert.All(results, static result => Assert.Null(result.Violation));
        Assert.True(results.Sum(static result => result.Replaced) > 100);
        Assert.True(results.Sum(static result => result.SetAside) > 50);
        Assert.Equal(results[..10], Enumerable.Range(0, 10).Select(static seed => HealingRun.Run(seed)));
    }
}
