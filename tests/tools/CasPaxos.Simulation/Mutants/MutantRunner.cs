using System.Diagnostics;

namespace CasPaxos.Simulation;

/// <summary>The result of one mutant.</summary>
/// <param name="Mutant">The mutant.</param>
/// <param name="Seed">The seed that caught it, if it was a seed.</param>
/// <param name="CaughtBy">The violation, or the test that has failed; null if it survived.</param>
/// <param name="Elapsed">The time that this took, with the compilation.</param>
internal sealed record MutantResult(Mutant Mutant, long? Seed, string? CaughtBy, TimeSpan Elapsed);

/// <summary>Finds out what catches a mutant.</summary>
internal static class MutantRunner
{
    /// <summary>A mutant of the protocol that names no seed must be caught by a script, or else by the model.</summary>
    /// <param name="mutant">The mutant.</param>
    /// <param name="first">The first seed; null for the mutant's own.</param>
    public static MutantResult Run(Mutant mutant, long? first = null)
    {
        var clock = Stopwatch.StartNew();
        var feature = Feature.Of(mutant);
        if (feature is null && first is null && mutant.From == 0)
        {
            return new(mutant, Seed: null, Scripts.FindFailure(mutant) ?? FindScenario(mutant), clock.Elapsed);
        }

        var (seed, violation) = (feature ?? Feature.Client).Hunt(mutant, first ?? Math.Max(1, mutant.From));
        return new(mutant, violation is null ? null : seed, violation, clock.Elapsed);
    }

    /// <summary>Explores a scenario of the exhaustive model under a mutant of the core.</summary>
    public static (long States, string? Violation, bool IsDeepEnough) Explore(Mutant mutant, ModelScenario scenario) =>
        ((long, string?, bool))MutantLoader.Load(mutant, forModel: true).GetType(typeof(ExhaustiveModel).FullName!)!
            .GetMethod(nameof(ExhaustiveModel.Explore))!.Invoke(null, [scenario.Name, false])!;

    private static string? FindScenario(Mutant mutant) => ModelScenario.All
        .Where(scenario => scenario.Catches.Contains(mutant.Name) && Explore(mutant, scenario).Violation is not null)
        .Select(static scenario => $"the model's scenario '{scenario.Name}'").FirstOrDefault();
}
