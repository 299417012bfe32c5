namespace CasPaxos.Simulation.Tests;

public sealed class LoadTests
{
    [Fact]
    public void A_load_without_prepares_is_linearizable_beside_clients_and_changes_of_the_members() => Run(seeds: 8);

    [Fact]
    [Trait("Category", "Slow")]
    public void Loads_are_linearizable_in_many_seeds() => Run(seeds: 300);

    private static void Run(int seeds)
    {
        var loaded = 0L;
        foreach (var seed in Enumerable.InfiniteSequence(Loader.FirstSeed, 1).Where(ScenarioDrawing.Reconfigures)
            .Take(seeds))
        {
            var result = SeedRunner.Run(seed);

            Assert.False(result.IsViolation, $"{result.Breach} {result.Verdict}. Replay: --seed {seed}");
            loaded += result.Statistics[Count.RegistersLoaded];
        }

        Assert.InRange(loaded, seeds / 2, long.MaxValue);
    }
}
