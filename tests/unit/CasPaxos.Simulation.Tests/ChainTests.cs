using CasPaxos.Simulation.Backups;

namespace CasPaxos.Simulation.Tests;

public sealed class ChainTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() =>
        Each_file_of_a_continuous_backup_shows_its_moment_and_a_seed_always_gives_the_same_run(seeds: 100);

    [Theory]
    [InlineData(10)]
    public void Each_file_of_a_continuous_backup_shows_its_moment_and_a_seed_always_gives_the_same_run(int seeds)
    {
        var results = Enumerable.Range(0, seeds).Select(static seed => ChainRun.Run(seed)).ToList();

        Assert.All(results, static result => Assert.Null(result.Violation));
        Assert.True(results.Sum(static result => result.Increments) > 50 * seeds);
        Assert.True(results.Sum(static result => result.Deleted) > 20 * seeds);
        Assert.Equal(results[..(seeds / 10)], Enumerable.Range(0, seeds / 10).Select(static one => ChainRun.Run(one)));
    }
}
