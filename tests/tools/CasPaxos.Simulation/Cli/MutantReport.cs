using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;

namespace CasPaxos.Simulation;

/// <summary>Runs mutants, and prints what has caught each of them as soon as it is known.</summary>
internal static class MutantReport
{
    /// <summary>Runs mutants. The exit code is 1 if one survives.</summary>
    public static int Run(IReadOnlyList<Mutant> mutants, long? first, TextWriter output)
    {
        var clock = Stopwatch.StartNew();
        foreach (var mutant in mutants)
        {
            MutantCompiler.Apply(mutant); // A mutant that does not fit the code must fail now, and not after minutes.
        }

        output.WriteLine($"{"mutant",-44}{"seed",12}{"seconds",9}  caught by");
        var survivors = 0;

        // Neighbours in the list take similar times, so a thread takes one at a time, and not a range of slow ones.
        var results = Partitioner.Create(mutants, EnumerablePartitionerOptions.NoBuffering).AsParallel()
            .WithMergeOptions(ParallelMergeOptions.NotBuffered)
            .Select(mutant => MutantRunner.Run(mutant, first));
        foreach (var result in results)
        {
            var seed = result.Seed?.ToString(CultureInfo.InvariantCulture) ?? "-";
            survivors += result.CaughtBy is null ? 1 : 0;
            output.Write($"{result.Mutant.Name,-44}{seed,12}");
            var verdict = result.CaughtBy?.Split('\n')[0] ?? "survived";
            output.WriteLine(
                string.Create(CultureInfo.InvariantCulture, $"{result.Elapsed.TotalSeconds,9:F1}  {verdict}"));
        }

        output.WriteLine();
        output.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{mutants.Count} mutants, {mutants.Count - survivors} caught, {survivors} survived, "
            + $"{clock.Elapsed.TotalSeconds:F1} s. Replay one with --mutant NAME --seed SEED."));
        return survivors > 0 ? 1 : 0;
    }
}
