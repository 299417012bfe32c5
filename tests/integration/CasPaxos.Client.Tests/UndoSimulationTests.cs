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
        var run = MutantBuilder.Build(UndoMutants.All.Single(one => one.Name == name), typeof(UndoRun))
            .GetMethod(nameof(UndoRun.Run))!.CreateDelegate<Func<long, (string? Violation, int, int)>>();

        var (seed, violation) = Enumerable.Range(0, SearchMax).Select(seed => (seed, run(seed).Violation))
            .FirstOrDefault(static one => one.Violation is not null);

        Assert.NotNull(violation);
        Assert.DoesNotContain("it has not ended", violation, StringComparison.Ordinal);
        Assert.Null(UndoRun.Run(seed).Violation);
        output.WriteLine($"Seed {seed}: {violation}");
    }

    private static void Run(int first, int count)
    {
        var results = Enumerable.Range(first, count).Select(static seed => (Seed: seed, Result: UndoRun.Run(seed)))
            .ToList();

        var (failed, (violation, _, _)) = results.Find(static one => one.Result.Violation is not null);
        Assert.True(violation is null, $"Seed {failed}: {violation}");
        Assert.InRange(results.Sum(static one => one.Result.Deleted), count / 2, int.MaxValue);
        Assert.InRange(results.Sum(static one => one.Result.Repeats), count / 2, int.MaxValue);
    }
}
