using CasPaxos.Simulation.Copies;

namespace CasPaxos.Simulation.Tests;

public sealed class CopyTests
{
    [Fact]
    public void A_whole_team_does_not_go_back_unnoticed() // Rule P12
    {
        var results = Enumerable.Range(0, 100).Select(static seed => TeamCopyRun.Run(seed)).ToList();

        Assert.All(results, static result => Assert.Null(result.Violation));
        Assert.True(results.Sum(static result => result.Served) > 30);
        Assert.True(results.Sum(static result => result.Refused) > 30);
    }
}
