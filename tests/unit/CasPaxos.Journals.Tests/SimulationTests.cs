using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Logs;
using CasPaxos.Simulation;

namespace CasPaxos.Journals.Tests;

/// <summary>Journaled grains and state machines lose nothing while imports replace and trims cut their logs.</summary>
public sealed class SimulationTests(ITestOutputHelper output)
{
    private const int SearchMax = 3000;

    private static readonly Mutant[] All = [.. JournalMutants.All, .. TrimMutants.All];

    public static TheoryData<string> Mutants => [.. All.Select(static mutant => mutant.Name)];

    [Fact]
    public void A_few_seeds_have_no_violation() => Run(first: 0, count: 30);

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => Run(first: 30, count: 3000);

    [Fact]
    public void A_few_seeds_with_trims_have_no_violation() => Run(JournalRun.FirstTrimmingSeed, count: 20);

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_with_trims_have_no_violation() => Run(JournalRun.FirstTrimmingSeed + 20, count: 3000);

    [Fact]
    [Trait("Category", "Slow")]
    public void A_seed_always_gives_the_same_execution() => Assert.All(
        Enumerable.Range(0, 10).Concat(Enumerable.Range((int)JournalRun.FirstTrimmingSeed, 10)),
        static seed => Assert.Equal(JournalRun.Run(seed), JournalRun.Run(seed)));

    [Fact]
    public void Every_patch_fits_the_code() =>
        Assert.All(All, static mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    public void A_mutant_is_caught(string name)
    {
        var mutant = All.Single(one => one.Name == name);
        var broken = MutantCompiler.Build(mutant, typeof(JournalRun), typeof(Log).Assembly);

        var (seed, violation) = SeedLoop.Hunt(broken, mutant.From, SearchMax);

        Assert.NotNull(violation);
        Assert.Null(JournalRun.Run(seed).Violation);
        output.WriteLine($"Seed {seed}: {violation.Split('\n')[0]}");
    }

    private static void Run(long first, int count)
    {
        var results = SeedLoop.Require(JournalRun.Run, first, count);
        var confirmed = results.Sum(static one => one.Confirmed);
        var overwritten = results.Sum(static one => one.Overwritten);
        var trims = results.Sum(static one => one.Trims);

        Assert.True(confirmed > 10 * count && overwritten > count, $"{confirmed} events, {overwritten} logs replaced");
        Assert.True(first < JournalRun.FirstTrimmingSeed || trims > count, $"{trims} trims");
    }
}
