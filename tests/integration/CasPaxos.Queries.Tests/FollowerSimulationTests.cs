using CasPaxos.Queries.Tests.Simulated;
using CasPaxos.Simulation;

namespace CasPaxos.Queries.Tests;

/// <summary>A target shows only chosen values, never goes back, and has every write after a barrier.</summary>
public sealed class FollowerSimulationTests(ITestOutputHelper output)
{
    private const int SearchMax = 3000;

    public static TheoryData<string> Mutants => [.. FollowerMutants.All.Select(static one => one.Mutant.Name)];

    [Fact]
    public void A_few_seeds_have_no_violation() => Run(first: 0, count: 30);

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => Run(first: 30, SearchMax);

    [Fact]
    public void A_seed_always_gives_the_same_execution() =>
        Assert.All(Enumerable.Range(0, 5), static seed => Assert.Equal(FollowerRun.Run(seed), FollowerRun.Run(seed)));

    [Fact]
    public void Every_mutant_fits_the_code() =>
        Assert.All(FollowerMutants.All, static one => Assert.NotEmpty(MutantCompiler.Apply(one.Mutant)));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var (expected, mutant) = FollowerMutants.All.Single(one => one.Mutant.Name == name);
        var run = SeedLoop.EntryOf(MutantCompiler.Build(mutant, typeof(FollowerRun)));

        var (seed, violation) = Enumerable.Range((int)mutant.From, SearchMax)
            .Select(seed => (seed, Violation: (string?)run(seed)[0]))
            .FirstOrDefault(one => one.Violation?.StartsWith(expected, StringComparison.Ordinal) == true);

        Assert.NotNull(violation);
        Assert.Null(FollowerRun.Run(seed).Violation);
        output.WriteLine($"Seed {seed}: {violation}");
    }

    private static void Run(int first, int count)
    {
        var results = SeedLoop.Require(FollowerRun.Run, first, count);

        Assert.InRange(results.Average(static one => one.Barriers), 8, int.MaxValue);
        Assert.InRange(results.Average(static one => one.SealedReads), 3, int.MaxValue);
        Assert.InRange(results.Average(static one => one.Epoch), 3, int.MaxValue);
    }
}
