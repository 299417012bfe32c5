using System.Globalization;
using CasPaxos.Reconfiguration;
using CasPaxos.Simulation.Growing;

namespace CasPaxos.Simulation;

/// <summary>Runs the seeds of the planner, and prints the figures of docs/capacity.md.</summary>
internal static class GrowthReport
{
    /// <summary>Runs seeds. The exit code is 1 if one has a violation.</summary>
    public static int Run(long first, long count, TextWriter output)
    {
        var (violations, moved, minimum, excess, bytes) = (0, 0L, 0L, 0.0, 0);
        output.WriteLine("    seed zones members   moved minimum  document, KiB  median step, ms");
        for (var seed = first; seed < first + count; seed++)
        {
            var run = new GrowthRun(seed);
            if (run.FindViolation() is { } violation)
            {
                violations++;
                output.WriteLine($"{violation}. Replay: --growth --seed {seed}");
                continue;
            }

            var step = run.PlanningTimes.Order().ElementAtOrDefault(run.PlanningTimes.Count / 2);
            output.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{seed,8}{run.Fleet.Zones,6}{run.Members,8}{run.Judge.Moved,8}{run.Judge.Minimum,8}" +
                $"{run.Fleet.DocumentBytes / 1024,15}{step.TotalMilliseconds,17:F1}"));
            (moved, minimum) = (moved + run.Judge.Moved, minimum + run.Judge.Minimum);
            (excess, bytes) = (Math.Max(excess, run.Judge.Excess), Math.Max(bytes, run.Fleet.DocumentBytes));
        }

        output.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{count:N0} seeds, {moved:N0} partitions moved of at least {minimum:N0}, at worst {excess:F3} times the " +
            $"minimum, largest document {bytes / 1024} of {ConfigurationCodec.MapBytesMax / 1024} KiB, " +
            $"{violations} violations."));
        return violations > 0 ? 1 : 0;
    }
}
