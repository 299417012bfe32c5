using System.Diagnostics;
using System.Reflection;
using CasPaxos.Simulation.Backups;
using CasPaxos.Simulation.Copies;
using CasPaxos.Simulation.Growing;
using CasPaxos.Simulation.Healing;
using Result = (string? Violation, int First, int Second);

namespace CasPaxos.Simulation;

/// <summary>Runs the seeds and the mutants of a simulation of whole nodes.</summary>
/// <param name="simulation">A class whose method <c>Run</c> returns the violation of a seed, and two counts.</param>
/// <param name="option">The option that selects it.</param>
/// <param name="counted">What the counts mean.</param>
internal sealed class NodeReport(Type simulation, string option, (string First, string Second) counted)
{
    public static readonly NodeReport Copies = new(typeof(CopyRun), "--copies", ("copies served", "starts refused"));

    public static readonly NodeReport Healing =
        new(typeof(HealingRun), "--healing", ("members replaced", "stores set aside"));

    public static readonly NodeReport Backups = new(typeof(ChainRun), "--backups", ("increments", "files deleted"));

    public static readonly NodeReport Growth = new(typeof(GrowthRun), "--growth", ("partitions moved", "needed"));

    /// <summary>Runs seeds. The exit code is 1 if one has a violation.</summary>
    public int Run(long first, long count, TextWriter output)
    {
        var run = FindIn(simulation.Assembly);
        var results = Enumerable.Range(0, checked((int)count)).Select(i => run(first + i)).ToList();
        var wrong = results.Index().Where(static one => one.Item.Violation is not null).ToList();
        wrong.Take(10).ToList().ForEach(
            one => output.WriteLine($"{one.Item.Violation}. Replay: {option} --seed {first + one.Index}"));
        output.WriteLine(
            $"{count:N0} seeds, {results.Sum(static one => one.First):N0} {counted.First}, " +
            $"{results.Sum(static one => one.Second):N0} {counted.Second}, {wrong.Count} violations.");
        return wrong.Count > 0 ? 1 : 0;
    }

    public MutantResult Hunt(Mutant mutant, long first, int seedsMax = 4000)
    {
        var clock = Stopwatch.StartNew();
        var run = FindIn(MutantCompiler.Load(mutant));
        for (var seed = first; seed < first + seedsMax; seed++)
        {
            if (run(seed).Violation is { } violation)
            {
                return new MutantResult(mutant, seed, violation, seed - first + 1, clock.Elapsed);
            }
        }

        return new MutantResult(mutant, null, "survived", seedsMax, clock.Elapsed);
    }

    private Func<long, Result> FindIn(Assembly assembly) =>
        assembly.GetType(simulation.FullName!)!.GetMethod(nameof(CopyRun.Run))!.CreateDelegate<Func<long, Result>>();
}
