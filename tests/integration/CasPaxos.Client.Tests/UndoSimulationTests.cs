using CasPaxos.Client.Tests.Undoing;
using CasPaxos.Simulation;

namespace CasPaxos.Client.Tests;

/// <summary>An undo brings back exactly its grains, whatever is lost or late (rule 50).</summary>
public sealed class UndoSimulationTests(ITestOutputHelper output)
{
    private const int SearchMax = 3000;

    public static TheoryData<string> Mutants => [.. UndoMutants.All.Select(static mutant => mutant.Name)];

    [Fact]
    public void A_few_seeds_have_no_violation() => Run(first: 0, count: 30);

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => Run(first: 30, count: 2000);

    [Fact]
    [Trait("Category", "Slow")]
    public void A_seed_always_gives_the_same_execution() =>
        Assert.All(Enumerable.Range(0, 10), static seed => Assert.Equal(UndoRun.Run(seed), UndoRun.Run(seed)));

    [Fact]
    public void Every_patch_fits_the_code() =>
        Assert.All(UndoMutants.All, static mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var mutant = UndoMutants.All.Single(one => one.Name == name);
        var broken = MutantCompiler.Build(mutant, typeof(UndoRun));

        var (seed, violation) = SeedLoop.Hunt(broken, mutant.From, SearchMax);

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
