global using Drawing = (
    string? Violation, int Culprit,
    (long Time, int Register, string Kind, string Text, string? From, string? To)[] Lines);

namespace CasPaxos.Simulation;

/// <summary>Runs many seeds.</summary>
internal static class Campaign
{
    /// <summary>Runs seeds on all cores.</summary>
    /// <param name="first">The first seed.</param>
    /// <param name="count">How many seeds.</param>
    /// <param name="violated">Called for each seed with a violation, on any thread.</param>
    /// <param name="finished">Called for each seed, in any order but one at a time; null if nobody needs it.</param>
    public static Statistics Run(
        long first, long count, Action<SeedResult> violated, Action<SeedResult>? finished = null)
    {
        var total = new Statistics();
        Parallel.For(
            first,
            first + count,
            () => new Statistics(),
            (seed, _, statistics) =>
            {
                var result = SeedRunner.Run(seed);
                statistics.Add(result.Statistics);
                if (result.IsViolation)
                {
                    violated(result);
                }

                if (finished is not null)
                {
                    lock (total)
                    {
                        finished(result);
                    }
                }

                return statistics;
            },
            statistics =>
            {
                lock (total)
                {
                    total.Add(statistics);
                }
            });
        return total;
    }

    /// <summary>
    /// Runs seeds in order until the checker finds a violation. After a seed that only an invariant catches, it runs a
    /// few more, because the checker may catch one of them. Mutants call this method by reflection. So it uses only
    /// built-in types: an assembly of a mutant has its own copies of all others.
    /// </summary>
    /// <param name="first">The first seed.</param>
    /// <param name="seedsMax">How many seeds to look at.</param>
    /// <param name="moreMax">How many more seeds to look at after one that only an invariant catches.</param>
    /// <param name="reconfigures">True to run only seeds that change the configuration of the cluster.</param>
    /// <returns>The seed, and how it was caught; empty if no seed has a violation.</returns>
    public static string[] FindViolation(long first, int seedsMax, int moreMax, bool reconfigures)
    {
        SeedResult? found = null;
        for (var seed = first; seed < first + seedsMax; seed++)
        {
            if (reconfigures && !ScenarioDrawing.Reconfigures(seed))
            {
                continue;
            }

            var result = SeedRunner.Run(seed);
            if (result.Verdict is Checker.CheckResult.Violation)
            {
                found = result;
                break;
            }

            found ??= result.Breach is not null ? result : null;
            if (found is not null && seed - found.Seed >= moreMax)
            {
                break;
            }
        }

        return found is null
            ? []
            : [found.Seed.ToString(System.Globalization.CultureInfo.InvariantCulture), found.CaughtBy];
    }

    /// <summary>Describes the violation of one seed. Mutants call this method by reflection.</summary>
    public static string Explain(long seed) => SeedRunner.Explain(seed, linesMax: int.MaxValue);

    /// <summary>Returns the steps of a seed for its picture. Mutants call this method by reflection.</summary>
    public static Drawing Draw(long seed)
    {
        var result = SeedRunner.Run(seed, traced: true);
        var violation = result.Verdict as Checker.CheckResult.Violation;
        var culprit = violation is null ? result.Breach?.Register ?? -1 : int.Parse(violation.Key, provider: null);
        var marks =
            from one in violation?.Operations ?? []
            let time = one.End == Checker.HistoryOperation.NeverEnded ? one.Start : one.End
            select new TraceLine(time / 100, culprit, $"the explanation names this operation of {one.Client}")
            {
                Kind = "violation",
            };
        var lines =
            from line in result.Trace.Concat(marks)
            orderby line.Time
            select (line.Time, line.Register, line.Kind, line.Text, line.Lanes?.From, line.Lanes?.To);
        var breach = result.Breach is { } broken ? $"Invariant broken, {broken.Rule}: {broken.Text}\n" : "";
        var verdict = result.Verdict is Checker.CheckResult.Linearizable ? null : result.Verdict;
        return (result.IsViolation ? $"{breach}{verdict}" : null, culprit, [.. lines]);
    }
}
