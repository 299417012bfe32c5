namespace CasPaxos.Simulation.Tests;

public sealed class CutTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public void Cuts_show_one_moment_while_writers_overtake_them() => Run(seeds: 20);

    [Fact]
    [Trait("Category", "Slow")]
    public void Cuts_show_one_moment_in_many_seeds() => Run(seeds: 300);

    private static void Run(int seeds)
    {
        var overtaken = 0;
        for (var seed = CutJudge.FirstSeed; seed < CutJudge.FirstSeed + seeds; seed++)
        {
            var world = new World(seed, traced: false);

            world.Run();

            Assert.True(world.Invariants.Breach is null, $"{world.Invariants.Breach}. Replay: --seed {seed}");
            overtaken += world.Cuts!.Overtaken;
        }

        Assert.True(overtaken >= seeds / 3, $"Writers overtook only {overtaken} cuts in {seeds} seeds.");
    }
}
