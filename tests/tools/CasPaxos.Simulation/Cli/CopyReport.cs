using System.Diagnostics;
using CasPaxos.Simulation.Copies;
using Result = (string? Violation, int CopiesServed, int Refused);

namespace CasPaxos.Simulation;

/// <summary>Runs the seeds and the mutants of copied stores.</summary>
internal static class CopyReport
{
    private const int SeedsMax = 4000;

    /// <summary>Runs seeds. The exit code is 1 if one has a violation.</summary>
    public static int Run(long first, long count, TextWriter output)
    {
        var results = Enumerable.Range(0, checked((int)count)).Select(i => CopyRun.Run(first + i)).ToList();
        var wrong = results.Index().Where(static one => one.Item.Violation is not null).ToList();
        wrong.Take(10).ToList().ForEach(
            one => output.WriteLine($"{one.Item.Violation}. Replay: --copies --seed {first + one.Index}"));
        output.WriteLine(
            $"{count:N0} seeds, {results.Sum(static one => one.CopiesServed):N0} copies served, " +
            $"{results.Sum(static one => one.Refused):N0} starts refused, {wrong.Count} violations.");
        return wrong.Count > 0 ? 1 : 0;
    }

    public static MutantResult Hunt(Mutant mutant, long first)
    {
        var clock = Stopwatch.StartNew();
        var run = MutantCompiler.Load(mutant).GetType(typeof(CopyRun).FullName!)!
            .GetMethod(nameof(CopyRun.Run))!.CreateDelegate<Func<long, Result>>();
        for (var seed = first; seed < first + SeedsMax; seed++)
        {
            if (run(seed).Violation is { } violation)
            {
                return new MutantResult(mutant, seed, violation, seed - first + 1, clock.Elapsed);
            }
        }

        return new MutantResult(mutant, null, "survived", SeedsMax, clock.Elapsed);
    }
}
