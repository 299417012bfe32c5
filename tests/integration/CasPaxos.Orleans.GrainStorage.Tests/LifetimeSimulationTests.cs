using CasPaxos.Orleans.GrainStorage.Tests.Expiring;
using CasPaxos.Simulation;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>No register expires before its deadline, and each one does after it (rules E7 to E9).</summary>
public sealed class LifetimeSimulationTests
{
    private const string Rules = "LifetimeRules.cs";
    private const string Proposal = "Proposal.cs";
    private const string After = "Replaces(change) ? given : present ?? given";

    private static readonly Mutant[] All =
    [
        new(
            "lifetime-outlasts-old-writers",
            "A deadline counts for the values that a silo of release 0.8 writes later (rule E7).",
            new Patch("LifetimeEntry.cs", "entry.Version == head.Version && ", "")),
        new(
            "lifetime-outlasts-a-put",
            "A write without a time to live keeps the deadline (rule E7).",
            new Patch(Rules, After, "Replaces(change) ? given ?? present : present ?? given")),
        new(
            "lifetime-renewed-by-increments",
            "An increment begins the time anew (rule E7).",
            new Patch(Rules, After, "Replaces(change) ? given : given ?? present")),
        new(
            "lifetime-takes-the-fence",
            "A register loses its fence when it expires (rule E8).",
            new Patch(Proposal, "new ChangeResult.Delete(), _current.Fence", "new ChangeResult.Delete(), null")),
        new(
            "lifetime-without-slack",
            "A register is due without a margin for what the clock can gain (rule E9).",
            new Patch(Rules, "EndOf(lifetime) + Slack", "EndOf(lifetime)")),
        new(
            "lifetime-from-an-old-reading",
            "The stamp is the last reading, however old that is (rule E9).",
            new Patch(Rules, "clock.Now + elapsed", "clock.Now")),
        new(
            "lifetime-by-any-clock",
            "A reading of a lost clock decides about a stamp of the next one (rule E9).",
            new Patch(Rules, "clock?.Id == lifetime.Clock && clock.Now", "clock?.Now")),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static mutant => mutant.Name)];

    [Fact]
    public void A_few_seeds_have_no_violation() => Run(first: 0, count: 30);

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => Run(first: 30, count: 3000);

    [Fact]
    public void Every_patch_fits_the_code() =>
        Assert.All(All, static mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var broken = MutantCompiler.Build(All.Single(one => one.Name == name), typeof(LifetimeRun));

        Assert.NotNull(SeedLoop.Hunt(broken, first: 0, count: 500).Violation);
    }

    private static void Run(int first, int count) =>
        Assert.True(SeedLoop.Require(LifetimeRun.Run, first, count).Sum(static one => one.Expired) > 5 * count);
}
