using CasPaxos.Simulation.Copies;

namespace CasPaxos.Simulation.Tests;

public sealed class CopyTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() =>
        No_directory_serves_after_its_copy_and_a_seed_always_gives_the_same_run(seeds: 300);

    [Theory]
    [InlineData(60)]
    public void No_directory_serves_after_its_copy_and_a_seed_always_gives_the_same_run(int seeds)
    {
        var results = Enumerable.Range(0, seeds).Select(static seed => CopyRun.Run(seed)).ToList();

        Assert.All(results, static result => Assert.Null(result.Violation));
        Assert.True(results.Sum(static result => result.CopiesServed) > seeds / 3);
        Assert.True(results.Sum(static result => result.Refused) > seeds / 3);
        Assert.Equal(results[..20], Enumerable.Range(0, 20).Select(static seed => CopyRun.Run(seed)));
    }

    [Fact]
    public void A_whole_team_does_not_go_back_unnoticed() // Rule P12
    {
        var results = Enumerable.Range(0, 100).Select(static seed => TeamCopyRun.Run(seed)).ToList();

        Assert.All(results, static result => Assert.Null(result.Violation));
        Assert.True(results.Sum(static result => result.Served) > 30);
        Assert.True(results.Sum(static result => result.Refused) > 30);
    }
}
