using CasPaxos.Client.Tests.Restoring;
using CasPaxos.Simulation;

namespace CasPaxos.Client.Tests;

/// <summary>A restore replaces and deletes only queues that have never had an event.</summary>
public sealed class RestoreSimulationTests
{
    private const string Rules = "SiloWrites.cs";
    private const string Surplus = "SurplusPlaceholders.cs";

    private static readonly Mutant[] All =
    [
        new(
            "restore-replaces-used-queues",
            "A queue counts as empty whatever it holds.",
            new Patch(Rules, "is { Version: 0, Snapshot: null }", "is { }")),
        new(
            "restore-replaces-blindly",
            "A queue that gets its first event during the restore is replaced all the same.",
            new Patch("RegisterImport.cs", "new Change.CompareAndSwap(current.ETag, next)", "new Change.Put(next)")),
        new(
            "restore-deletes-used-queues",
            "A queue that the file lacks is deleted with its events.",
            new Patch(Surplus, "silos.IsPlaceholder(key, present)", "true")),
        new(
            "restore-deletes-blindly",
            "A deletion that arrives late removes an event.",
            new Patch(Surplus, "new Change.Delete(present.ETag)", "new Change.Delete(null)")),
        new(
            "restore-deletes-other-providers",
            "The queues of a provider that the file lacks are deleted.",
            new Patch(Rules, "queue.Provider.QueuePrefix", "ProviderName.AllQueues")),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static mutant => mutant.Name)];

    [Fact]
    public void A_few_seeds_have_no_violation() => Run(first: 0, count: 30);

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => Run(first: 30, count: 2000);

    [Fact]
    public void Every_patch_fits_the_code() =>
        Assert.All(All, static mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var broken = MutantCompiler.Build(All.Single(one => one.Name == name), typeof(QueueRestoreRun));

        var (seed, violation) = SeedLoop.Hunt(broken, first: 0, count: 1000);

        Assert.Matches("is lost|is gone", violation);
        Assert.Null(QueueRestoreRun.Run(seed).Violation);
    }

    private static void Run(int first, int count)
    {
        var results = SeedLoop.Require(QueueRestoreRun.Run, first, count);

        Assert.InRange(results.Sum(static one => one.Published), count, int.MaxValue);
        Assert.InRange(results.Sum(static one => one.Repeats), count / 10, int.MaxValue);
    }
}
