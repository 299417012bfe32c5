using CasPaxos.Client.Tests.Undoing;
using CasPaxos.Simulation;
using Xunit.Abstractions;

namespace CasPaxos.Client.Tests;

/// <summary>An undo brings back exactly its grains, whatever is lost or late (rule 50).</summary>
public sealed class UndoSimulationTests(ITestOutputHelper output)
{
    private const int SearchMax = 3000;

    public static TheoryData<string> Mutants => [.. UndoMutants.All.Skip(1).Select(static mutant => mutant.Name)];

    [Fact]
    public void A_few_seeds_have_no_violation() => Run(first: 0, count: 100);

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => Run(first: 100, count: 2000);

    [Fact]
    public void A_seed_always_gives_the_same_execution() =>
        Assert.All(Enumerable.Range(0, 10), static seed => Assert.Equal(UndoRun.Run(seed), UndoRun.Run(seed)));

    [Fact]
    public void The_first_mutant_is_caught() => A_mutant_is_caught(UndoMutants.All[0].Name);

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    public void A_mutant_is_caught(string name)
    {
        var broken = MutantCompiler.Build(UndoMutants.All.Single(one => one.Name == name), typeof(UndoRun));

        var (seed, violation) = SeedLoop.Hunt(broken, first: 0, SearchMax);

        Assert.NotNull(violation);
        Assert.DoesNotContain("it has not ended", violation, StringComparison.Ordinal);
        Assert.Null(UndoRun.Run(seed).Violation);
        output.WriteLine($"Seed {seed}: {violation}");
    }

    private static void Run(int first, int count)
    {
        var results = SeedLoop.Require(UndoRun.Run, first, count);

        Assert.InRange(results.Sum(static one => one.Deleted), count / 2, int.MaxValue);
        Assert.InRange(results.Sum(static one => one.Repeats), count / 2, int.MaxValue);
    }
}
