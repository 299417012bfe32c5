using System.Diagnostics;
using static System.FormattableString;

namespace CasPaxos.Simulation;

/// <summary>Runs the exhaustive model and prints how many states it has.</summary>
internal static class ModelReport
{
    /// <summary>Explores all scenarios. The exit code is 1 if one has a violation, or ends too early.</summary>
    public static int Run(bool isDeep, TextWriter output)
    {
        var (total, failures, clock) = (0L, 0, Stopwatch.StartNew());
        output.WriteLine($"{"scenario",-26}{"depth",6}{"states",14}{"seconds",9}");
        foreach (var scenario in ModelScenario.All)
        {
            var began = clock.Elapsed;
            var (states, violation, isDeepEnough) = ExhaustiveModel.Explore(scenario.Name, isDeep);
            var (depth, seconds) = (isDeep ? scenario.DepthMax : scenario.Depth, (clock.Elapsed - began).TotalSeconds);
            output.WriteLine(Invariant($"{scenario.Name,-26}{depth,6}{states,14:N0}{seconds,9:F1}"));
            total += states;
            if (violation is not null || !isDeepEnough)
            {
                failures++;
                output.WriteLine($"VIOLATION\n{violation ?? "A process gets to its end in no execution."}");
            }
        }

        output.WriteLine(Invariant($"{total:N0} states in {clock.Elapsed.TotalSeconds:F1} s, {failures} violations"));
        return failures > 0 ? 1 : 0;
    }

    /// <summary>Runs the mutants of all scenarios. The exit code is 1 if one survives.</summary>
    /// <param name="only">One mutant, whose steps are printed too; null for all.</param>
    /// <param name="output">Gets a line for each mutant.</param>
    public static int RunMutants(Mutant? only, TextWriter output)
    {
        var (caught, survivors) = (0, 0);
        foreach (var scenario in ModelScenario.All)
        {
            foreach (var name in scenario.Catches.Where(name => only is null || name == only.Name))
            {
                var (states, violation, _) = MutantRunner.Explore(MutantCatalog.Find(name)!, scenario);
                var verdict = violation is null ? "survives" : "is caught by";
                (caught, survivors) = violation is null ? (caught, survivors + 1) : (caught + 1, survivors);
                output.WriteLine(Invariant($"{name} {verdict} '{scenario.Name}' after {states:N0} states"));
                if (only is not null)
                {
                    output.WriteLine(violation);
                }
            }
        }

        output.WriteLine(Invariant($"Of the mutants that the scenarios name: {caught} caught, {survivors} survived"));
        return survivors > 0 || caught == 0 ? 1 : 0;
    }
}
