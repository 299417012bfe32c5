namespace CasPaxos.Simulation.Tests;

public sealed class CatchUpTests
{
    [Fact]
    public void Stores_install_only_chosen_rows_and_are_whole_when_they_say_so() => Run(seeds: 30);

    [Fact]
    [Trait("Category", "Slow")]
    public void Stores_catch_up_in_many_seeds() => Run(seeds: 500);

    [Fact]
    public void A_change_gives_its_new_member_only_a_position_that_it_has_passed()
    {
        var total = new Statistics();
        var seeds = Enumerable.Range(0, 160).Select(i => Seeder.FirstSeed + i);
        foreach (var seed in seeds.Where(ScenarioDrawing.Reconfigures))
        {
            var result = SeedRunner.Run(seed);

            Assert.False(result.IsViolation, $"{result.Breach} {result.Verdict}. Replay: --seed {seed}");
            total.Add(result.Statistics);
        }

        Assert.InRange(total[Count.StoresSeeded], 5, long.MaxValue);
        Assert.InRange(total[Count.StepsListedAhead], 5, long.MaxValue);
    }

    private static void Run(int seeds)
    {
        var total = new Statistics();
        for (var seed = CatchUpPass.FirstSeed; seed < CatchUpPass.FirstSeed + seeds; seed++)
        {
            var result = SeedRunner.Run(seed);

            Assert.False(result.IsViolation, $"{result.Breach} {result.Verdict}. Replay: --seed {seed}");
            total.Add(result.Statistics);
        }

        Assert.InRange(total[Count.RowsInstalled], seeds / 3, long.MaxValue);
        Assert.InRange(total[Count.StoresWhole], seeds, long.MaxValue);
    }
}
