using System.Diagnostics;
using System.Globalization;
using System.Reflection;

namespace CasPaxos.Simulation;

/// <summary>The result of one mutant.</summary>
/// <param name="Mutant">The mutant.</param>
/// <param name="Seed">The seed that caught it; null if it survived.</param>
/// <param name="CaughtBy">How the seed caught it.</param>
/// <param name="Seeds">How many seeds the search covered.</param>
/// <param name="Elapsed">The time that this took, with the compilation.</param>
internal sealed record MutantResult(Mutant Mutant, long? Seed, string CaughtBy, long Seeds, TimeSpan Elapsed);

/// <summary>Runs mutants against seeds.</summary>
internal static class MutantRunner
{
    /// <summary>A mutant that survives so many seeds counts as a survivor.</summary>
    public const int SeedsMax = 40_000;

    // How many more seeds are run after one that only an invariant catches. The checker may catch one of them.
    private const int SeedsForChecker = 100;

    /// <summary>Looks for a seed that catches a mutant.</summary>
    /// <param name="mutant">The mutant.</param>
    /// <param name="first">The first seed.</param>
    /// <param name="prefersChecker">True to try a few more seeds after one that only an invariant catches.</param>
    public static MutantResult Run(Mutant mutant, long first, bool prefersChecker = true)
    {
        (Mutant[] Mutants, SeedReport Report)[] features =
        [
            (CoordinationMutants.All, SeedReport.Coordination), (LogMutants.All, SeedReport.Logs),
            (QueueMutants.All, SeedReport.Streams), (PartMutants.All, SeedReport.Parts),
            (HealingMutants.All, SeedReport.Healing),
            (EvictionMutants.All, SeedReport.Evictions),
            (DamageMutants.All, SeedReport.Damage), (ClientMutants.All, SeedReport.Client),
        ];
        if (Array.Find(features, one => one.Mutants.Contains(mutant)).Report is { } report)
        {
            return report.Hunt(mutant, first);
        }

        if (GrowthMutants.All.Contains(mutant))
        {
            return SeedReport.Growth.Hunt(mutant, first, seedsMax: 30);
        }

        var clock = Stopwatch.StartNew();
        first = Math.Max(first, mutant.From);
        var more = prefersChecker ? SeedsForChecker : 0;
        var found = Call<string[]>(mutant, nameof(Campaign.FindViolation), first, SeedsMax, more, mutant.Reconfigures);
        if (found.Length == 0)
        {
            return new MutantResult(mutant, null, "survived", SeedsMax, clock.Elapsed);
        }

        var seed = long.Parse(found[0], CultureInfo.InvariantCulture);
        return new MutantResult(mutant, seed, found[1], seed - first + 1, clock.Elapsed);
    }

    /// <summary>Runs a seed under a mutant. Describes the violation, and lists all messages.</summary>
    public static string Explain(Mutant mutant, long seed) => Call<string>(mutant, nameof(Campaign.Explain), seed);

    public static Drawing Draw(Mutant mutant, long seed) => Call<Drawing>(mutant, nameof(Campaign.Draw), seed);

    /// <summary>Explores a scenario of the exhaustive model under a mutant of the core.</summary>
    public static (long States, string? Violation, bool IsDeepEnough) Explore(Mutant mutant, ModelScenario scenario) =>
        ((long, string?, bool))MutantLoader.Load(mutant, forModel: true).GetType(typeof(ExhaustiveModel).FullName!)!
            .GetMethod(nameof(ExhaustiveModel.Explore))!.Invoke(null, [scenario.Name, false])!;

    private static T Call<T>(Mutant mutant, string method, params object[] arguments)
    {
        var type = MutantLoader.Load(mutant).GetType(typeof(Campaign).FullName!)!;
        var entry = type.GetMethod(method, BindingFlags.Public | BindingFlags.Static)!;
        return (T)entry.Invoke(null, arguments)!;
    }
}
