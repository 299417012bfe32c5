namespace CasPaxos.Simulation.Tests;

/// <summary>A seed always gives exactly the same run.</summary>
public sealed class DeterminismTests
{
    // Another program computed this from the published definitions of splitmix64 and xoshiro256**.
    private const string Expected = "422ea740d0977210 e062b061b42e2928 b7410893c51f075abdc23cedf84e3301";

    [Fact]
    [Trait("Category", "Slow")]
    public void A_seed_of_locks_or_watches_has_the_same_result_every_time() => Assert.All(
        Enumerable.Range(1, 20),
        seed => Assert.Equal(Coordinating.CoordinationRun.Run(seed), Coordinating.CoordinationRun.Run(seed)));

    [Fact]
    public void The_random_numbers_of_a_seed_are_the_same_on_every_machine()
    {
        var random = new SimulationRandom(1);

        var bits = $"{random.NextBits():x16} {random.NextBits():x16} {random.NextGuid():N}";

        Assert.Equal(Expected, bits);
    }
}
