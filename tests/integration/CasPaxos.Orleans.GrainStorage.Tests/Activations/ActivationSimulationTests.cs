using CasPaxos.Orleans.Storage;
using CasPaxos.Simulation;

namespace CasPaxos.Orleans.GrainStorage.Tests.Activations;

/// <summary>Of two activations of a grain, none loses the other's write, or gets a false conflict (rule 20).</summary>
public sealed class ActivationSimulationTests
{
    private const string Storage = "CasPaxosGrainStorage.cs";

    private static readonly Mutant[] All =
    [
        new(
            "activation-writes-blindly",
            "A write does not depend on the ETag, so it replaces that of another activation.",
            new Patch(Storage, "new Change.CompareAndSwap(progress.Reached, ", "new Change.Put(")),
        new(
            "activation-forgets-its-doubt",
            "A write does not first settle an earlier one of unknown outcome, and so conflicts with it.",
            new Patch(Storage, "progress.InDoubt is { } earlier", "progress.InDoubt is { IsApplied: true } earlier")),
        new(
            "activation-reads-unsealed",
            "A write of unknown outcome can still take effect after a read that does not show it (rule 20).",
            new Patch(Storage, "options.SealedReads ?", "false ?")),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static one => one.Name)];

    [Fact]
    public void A_few_seeds_have_no_violation_and_repeat_their_runs() =>
        Assert.Equal(Run(first: 0, count: 10), Run(first: 0, count: 10));

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => Run(first: 10, count: 400);

    [Theory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(Mutants))]
    public void A_mutant_is_caught(string name)
    {
        var broken = MutantCompiler.Build(All.Single(one => one.Name == name), typeof(CasPaxosGrainStorage));

        var violation = Enumerable.Range(0, 400).Select(seed => ActivationRun.Run(seed, broken).Violation)
            .FirstOrDefault(static one => one is not null);

        Assert.Matches("^'.*' was stored|^an activation gets a conflict", violation);
    }

    private static List<ulong> Run(int first, int count)
    {
        var results =
            SeedLoop.Require(static seed => ActivationRun.Run(seed, typeof(CasPaxosGrainStorage)), first, count);

        Assert.InRange(results.Sum(static one => one.Conflicts), count, int.MaxValue);
        Assert.InRange(results.Sum(static one => one.Unknown), count, int.MaxValue);
        return results.ConvertAll(static one => one.TraceHash);
    }
}
