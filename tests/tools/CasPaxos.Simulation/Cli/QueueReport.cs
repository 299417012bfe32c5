using System.Diagnostics;
using CasPaxos.Simulation.Queues;
using Result = (string? Violation, long Events, long Deliveries);

namespace CasPaxos.Simulation;

/// <summary>Runs the seeds and the mutants of streams.</summary>
internal static class QueueReport
{
    private const int SeedsMax = 4000;

    /// <summary>Runs seeds. The exit code is 1 if one has a violation.</summary>
    public static int Run(long first, long count, TextWriter output)
    {
        var (clock, results) = (Stopwatch.StartNew(), new Result[count]);
        Parallel.For(0, count, i => results[i] = QueueRun.Run(first + i));
        var wrong = results.Index().Where(static one => one.Item.Violation is not null).ToList();
        wrong.Take(10).ToList().ForEach(
            one => output.WriteLine($"{one.Item.Violation}. Replay: --streams --seed {first + one.Index}"));
        output.WriteLine(
            $"{count:N0} seeds, {results.Sum(static one => one.Events):N0} events, " +
            $"{results.Sum(static one => one.Deliveries):N0} deliveries, {wrong.Count} violations, " +
            $"{clock.Elapsed.TotalSeconds:N1} s.");
        return wrong.Count > 0 ? 1 : 0;
    }

    public static MutantResult Hunt(Mutant mutant, long first)
    {
        var clock = Stopwatch.StartNew();
        var run = MutantCompiler.Load(mutant).GetType(typeof(QueueRun).FullName!)!
            .GetMethod(nameof(QueueRun.Run))!.CreateDelegate<Func<long, Result>>();
        first = Math.Max(first, mutant.From);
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
