using CasPaxos.Simulation.Queues;

namespace CasPaxos.Simulation.Tests;

/// <summary>An operator's skip or move counts only for the failure that the operator saw.</summary>
public sealed class OperatorTests
{
    [Fact]
    public void A_few_seeds_with_an_operator_have_no_violation()
    {
        Run(ModelOperator.FirstSeed, count: 10);

        Assert.Equal(QueueRun.Run(ModelOperator.FirstSeed), QueueRun.Run(ModelOperator.FirstSeed));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_with_an_operator_have_no_violation() => Run(ModelOperator.FirstSeed + 10, count: 300);

    private static void Run(long first, int count)
    {
        using var output = new StringWriter();
        Assert.True(Feature.Streams.Run(first, count, output) == 0, output.ToString());
    }
}
