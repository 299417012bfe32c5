using CasPaxos.Simulation.Uploads;

namespace CasPaxos.Simulation.Tests;

/// <summary>The simulation of large values and their collector (rules 34 to 36).</summary>
public sealed class PartTests
{
    [Fact]
    public void Seeds_commit_and_collect_without_a_violation_and_can_be_replayed()
    {
        var results = Enumerable.Range(1, 10).Select(seed => PartRun.Run(seed)).ToList();

        Assert.All(results, result => Assert.Null(result.Violation));
        Assert.True(results.Sum(one => one.Commits) > 20 && results.Sum(one => one.Deletions) > 100);
        Assert.Equal(results[0], PartRun.Run(1));
    }
}
