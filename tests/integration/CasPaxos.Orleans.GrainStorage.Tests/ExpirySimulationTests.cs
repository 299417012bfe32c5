using CasPaxos.Orleans.GrainStorage.Tests.Expiring;
using CasPaxos.Simulation;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>No state expires within its age, and each one expires after it (rules E1 to E6).</summary>
public sealed class ExpirySimulationTests(ITestOutputHelper output)
{
    private const int SearchMax = 300;

    public static TheoryData<string> Mutants => [.. ExpiryMutants.All.Select(static mutant => mutant.Name)];

    [Fact]
    public void A_few_seeds_have_no_violation() => Run(first: 0, count: 8);

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => Run(first: 8, count: 1000);

    [Fact]
    public void Teams_sweep_their_own_states() => Run(ExpiryRun.FirstByTeam, count: 4);

    [Fact]
    [Trait("Category", "Slow")]
    public void Teams_sweep_their_own_states_with_many_seeds() => Run(ExpiryRun.FirstByTeam + 4, count: 300);

    [Fact]
    public void Sweeps_of_cold_stores_miss_no_state() => Run(ExpiryRun.FirstCold, count: 4);

    [Fact]
    [Trait("Category", "Slow")]
    public void Sweeps_of_cold_stores_miss_no_state_with_many_seeds() => Run(ExpiryRun.FirstCold + 4, count: 200);

    [Fact]
    [Trait("Category", "Slow")]
    public void A_seed_always_gives_the_same_execution() =>
        Assert.All(Enumerable.Range(0, 3), static seed => Assert.Equal(ExpiryRun.Run(seed), ExpiryRun.Run(seed)));

    [Fact]
    public void Every_patch_fits_the_code() =>
        Assert.All(ExpiryMutants.All, static mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var mutant = ExpiryMutants.All.Single(one => one.Name == name);
        var broken = MutantCompiler.Build(mutant, typeof(ExpiryRun));

        var (seed, violation) = SeedLoop.Hunt(broken, mutant.From, SearchMax);

        Assert.NotNull(violation);
        Assert.DoesNotContain("it has not ended", violation, StringComparison.Ordinal);
        Assert.Null(ExpiryRun.Run(seed).Violation);
        output.WriteLine($"Seed {seed}: {violation}");
    }

    private static void Run(int first, int count)
    {
        var results = SeedLoop.Require(ExpiryRun.Run, first, count);

        Assert.InRange(results.Sum(static one => one.Deleted), 5 * count, int.MaxValue);
    }
}
