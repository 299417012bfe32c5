using CasPaxos.Simulation;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>A living silo evicts its predecessor despite lost races, and nobody else (rule F2).</summary>
public sealed class PredecessorSimulationTests
{
    private static readonly (Mutant Mutant, string Violation)[] All =
    [
        Of(
            "eviction-repeated-only-once",
            "A silo gives up after its second lost race.",
            "if (await guard(eviction, cancellationToken))",
            "if (await guard(eviction, cancellationToken) || true)",
            "has stayed"),
        Of(
            "eviction-repeated-for-any-silo",
            "Every lost eviction is repeated, on evidence that may be stale.",
            " || !self.IsSuccessorOf(lost.Silo)",
            "",
            "no predecessor"),
        Of(
            "eviction-repeated-by-the-dead",
            "A silo that has been evicted meanwhile goes on.",
            "[({ Status: SiloStatus.Dead }, _)]",
            "[]",
            "has evicted another"),
        Of(
            "eviction-repeated-for-the-dead",
            "The eviction is repeated although another silo has made it.",
            "{ Status: not SiloStatus.Dead } entry",
            "{ } entry",
            "evicted again"),
        Of(
            "eviction-repeated-after-a-refusal",
            "A refusal of the guard is taken for a lost race, forever.",
            "tried = read.Version;\n            var eviction = Eviction.Declare(entry, etag, tried,",
            "var eviction = Eviction.Declare(entry, etag, read.Version,",
            "has not changed"),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static one => one.Mutant.Name)];

    [Fact]
    public void Some_seeds_have_no_violation_and_a_seed_always_gives_the_same_run()
    {
        var results = SeedLoop.Require(PredecessorRun.Run, first: 0, count: 50);

        Assert.Contains(results, static result => result.Attempts > 2);
        Assert.Equal(results[..10], SeedLoop.Require(PredecessorRun.Run, first: 0, count: 10));
    }

    [Fact]
    public void Every_patch_fits() => Assert.All(All, static one => Assert.NotEmpty(MutantCompiler.Apply(one.Mutant)));

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => SeedLoop.Require(PredecessorRun.Run, first: 0, count: 2_000);

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var (mutant, violation) = All.Single(one => one.Mutant.Name == name);

        var broken = MutantCompiler.Build(mutant, typeof(PredecessorRun));

        Assert.Contains(violation, SeedLoop.Hunt(broken, first: 0, count: 2_000).Violation);
    }

    private static (Mutant, string) Of(string name, string sentence, string old, string broken, string violation) =>
        (new(name, sentence, new Patch("PredecessorEviction.cs", old, broken)), violation);
}
