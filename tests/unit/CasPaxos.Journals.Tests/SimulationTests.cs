using System.Globalization;
using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Logs;
using CasPaxos.Simulation;
using Xunit.Abstractions;

namespace CasPaxos.Journals.Tests;

/// <summary>Journaled grains and state machines lose nothing while imports replace and trims cut their logs.</summary>
public sealed class SimulationTests(ITestOutputHelper output)
{
    private const int SearchMax = 3000;

    private static readonly Mutant[] All = [.. JournalMutants.All, .. TrimMutants.All];

    public static TheoryData<string> Mutants => [.. All.Skip(1).Select(static mutant => mutant.Name)];

    /// <summary>With <c>CASPAXOS_SEED</c>, the seeds begin at this one.</summary>
    [Fact]
    public void A_few_seeds_have_no_violation() =>
        Run(long.Parse(Environment.GetEnvironmentVariable("CASPAXOS_SEED") ?? "0", CultureInfo.InvariantCulture), 100);

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => Run(first: 100, count: 3000);

    [Fact]
    public void A_few_seeds_with_trims_have_no_violation() => Run(JournalRun.FirstTrimmingSeed, count: 100);

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_with_trims_have_no_violation() => Run(JournalRun.FirstTrimmingSeed + 100, count: 3000);

    [Fact]
    public void A_seed_always_gives_the_same_execution() => Assert.All(
        Enumerable.Range(0, 10).Concat(Enumerable.Range((int)JournalRun.FirstTrimmingSeed, 10)),
        static seed => Assert.Equal(JournalRun.Run(seed), JournalRun.Run(seed)));

    [Fact]
    public void The_first_mutant_is_caught() => A_mutant_is_caught(JournalMutants.All[0].Name);

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    public void A_mutant_is_caught(string name)
    {
        var mutant = All.Single(one => one.Name == name);
        var run = MutantBuilder.Build(mutant, typeof(JournalRun), typeof(Log).Assembly)
            .GetMethod(nameof(JournalRun.Run))!.CreateDelegate<Func<long, (string? Violation, int, int, int, long)>>();

        var (seed, violation) = Enumerable.Range((int)mutant.From, SearchMax)
            .Select(seed => (seed, run(seed).Violation)).FirstOrDefault(static one => one.Violation is not null);

        Assert.NotNull(violation);
        Assert.Null(JournalRun.Run(seed).Violation);
        output.WriteLine($"Seed {seed}: {violation.Split('\n')[0]}");
    }

    private static void Run(long first, int count)
    {
        var (confirmed, overwritten, trims) = (0, 0, 0);
        for (var seed = first; seed < first + count; seed++)
        {
            var result = JournalRun.Run(seed);
            Assert.True(result.Violation is null, $"CASPAXOS_SEED={seed} repeats this: {result.Violation}");
            (confirmed, overwritten) = (confirmed + result.Confirmed, overwritten + result.Overwritten);
            trims += result.Trims;
        }

        Assert.True(confirmed > 10 * count && overwritten > count, $"{confirmed} events, {overwritten} logs replaced");
        Assert.True(first < JournalRun.FirstTrimmingSeed || trims > count, $"{trims} trims");
    }
}
