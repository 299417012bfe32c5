using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace CasPaxos.Simulation;

/// <summary>
/// Runs seeds. A simulation is a class with a static method <c>Run(long seed)</c>, which returns a tuple: the violation
/// or null, and then counts that show what the seed has exercised.
/// </summary>
internal static class SeedLoop
{
    private const string Variable = "CASPAXOS_SEED";

    /// <summary>Runs seeds in a test. With the variable <c>CASPAXOS_SEED</c>, they begin at that one.</summary>
    /// <exception cref="InvalidOperationException">A seed has failed. The message says how to replay it.</exception>
    public static List<T> Require<T>(Func<long, T> run, long first, int count)
        where T : ITuple
    {
        if (Environment.GetEnvironmentVariable(Variable) is { } replayed)
        {
            first = long.Parse(replayed, CultureInfo.InvariantCulture);
        }

        var results = new List<T>();
        foreach (var (seed, result) in Run(run, first, count))
        {
            if (result[0] is string violation)
            {
                throw new InvalidOperationException($"{Variable}={seed} repeats this: {violation}");
            }

            results.Add(result);
        }

        return results;
    }

    /// <summary>Returns the first seed that catches a mutant. The violation is null if it has survived.</summary>
    public static (long Seed, string? Violation) Hunt(Type broken, long first, int count) =>
        Run(EntryOf(broken), first, count).Select(static one => (one.Seed, Violation: (string?)one.Result[0]))
            .FirstOrDefault(static one => one.Violation is not null);

    /// <summary>Finds <c>Run</c> by its name, because a mutant's copy of a class is another type.</summary>
    public static Func<long, ITuple> EntryOf(Type simulation)
    {
        var run = simulation.GetMethod("Run", [typeof(long)])!;
        return seed => (ITuple)run.Invoke(null, BindingFlags.DoNotWrapExceptions, null, [seed], null)!;
    }

    private static IEnumerable<(long Seed, T Result)> Run<T>(Func<long, T> run, long first, int count) =>
        Enumerable.Range(0, count).Select(index => (first + index, run(first + index)));
}
