using CasPaxos.Simulation.Evictions;

namespace CasPaxos.Simulation.Tests;

public sealed class EvictionTests
{
    [Fact]
    public void The_guard_keeps_needed_silos_evicts_dead_ones_and_a_seed_always_gives_the_same_run()
    {
        var results = SeedLoop.Require(EvictionRun.Run, first: 0, count: 100);

        Assert.InRange(results.Sum(static result => result.Evicted), 500, int.MaxValue);
        Assert.InRange(results.Sum(static result => result.Refused), 500, int.MaxValue);
        Assert.Equal(results[..10], SeedLoop.Require(EvictionRun.Run, first: 0, count: 10));
    }
}
