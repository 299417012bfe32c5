using CasPaxos.Simulation.Backups;

namespace CasPaxos.Simulation.Tests;

public sealed class ChainTests
{
    [Fact]
    public void Each_file_of_a_continuous_backup_shows_its_moment_and_a_seed_always_gives_the_same_run()
    {
        var results = Enumerable.Range(0, 100).Select(static seed => ChainRun.Run(seed)).ToList();

        Assert.All(results, static result => Assert.Null(result.Violation));
        Assert.True(results.Sum(static result => result.Increments) > 5000);
        Assert.True(results.Sum(static result => result.Deleted) > 2000);
        Assert.Equal(results[..10], Enumerable.Range(0, 10).Select(static seed => ChainRun.Run(seed)));
    }
}
