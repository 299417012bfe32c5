using System.Diagnostics;
using CasPaxos.Checker;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation;

/// <summary>Runs, replays and compares the seeds of the shipped register client.</summary>
internal static class ClientReport
{
    private const string Command = "dotnet run -c Release --project tests/tools/CasPaxos.Simulation --";

    /// <summary>A load has thousands of registers. A page shows the first few, and that of the violation.</summary>
    private const int DrawnRegisters = 12;

    /// <summary>Runs seeds, and prints each failing one at once. The exit code is 1 if there is one.</summary>
    /// <param name="first">The first seed.</param>
    /// <param name="count">The most seeds, without those of clusters that run beside them.</param>
    /// <param name="minutes">No further seed begins after so long.</param>
    /// <param name="export">Gets all histories; null for none.</param>
    /// <param name="output">Gets the report.</param>
    public static int Run(long first, long count, double minutes, FileInfo? export, TextWriter output)
    {
        using var file = export?.CreateText();
        var (clock, gate) = (Stopwatch.StartNew(), new Lock());
        var (taken, seeds, operations, unknown, violations, hash) = (0L, 0L, 0L, 0L, 0L, 0UL);
        Parallel.For(0, Environment.ProcessorCount, _ =>
        {
            while (clock.Elapsed.TotalMinutes < minutes
                && Interlocked.Increment(ref taken) is var number && number <= count)
            {
                Array.ForEach(ClientRun.WithClusters(first + number - 1), RunSeed);
            }
        });
        output.WriteLine(
            $"{seeds:N0} seeds from {first}, {operations:N0} operations, {unknown:N0} of them unknown, " +
            $"trace {hash:x16}, {violations} violations, {clock.Elapsed.TotalSeconds:N1} s.");
        return violations > 0 ? 1 : 0;

        void RunSeed(long seed)
        {
            var world = new ClientWorld(seed);
            var result = ClientRun.Run(world);
            lock (gate)
            {
                // Registers of different seeds are different registers, so the seed becomes part of the key.
                world.History.ForEach(one => file?.WriteLine(History.Format(one with { Key = $"{seed}/{one.Key}" })));
                seeds++;
                operations += result.Operations;
                unknown += result.Unknown;
                hash ^= result.TraceHash;
                if (result.Violation is { } violation)
                {
                    violations++;
                    output.WriteLine($"Seed {seed} ({ClientRun.WorkloadOf(seed)}): {violation}.");
                    output.WriteLine($"  Replay: {Command} --seed {seed} --html seed-{seed}.html");
                }
            }
        }
    }

    /// <summary>Replays one seed. The exit code is 1 if it has a violation.</summary>
    public static int Replay(long seed, Mutant? mutant, bool isTraced, FileInfo? page, TextWriter output)
    {
        var (violation, culprit, lines) = mutant is null
            ? ClientRun.Draw(seed)
            : (Drawing)MutantLoader.Load(mutant).GetType(typeof(ClientRun).FullName!)!
                .GetMethod(nameof(ClientRun.Draw))!.Invoke(null, [seed])!;
        foreach (var (time, _, _, text, from, to) in isTraced ? lines : [lines[0], lines[^1]])
        {
            var lanes = from is null ? "" : $"{from} -> {to}: ";
            output.WriteLine($"{TimeSpan.FromTicks(time).TotalSeconds,10:0.0000}  {lanes}{text}");
        }

        output.WriteLine($"seed {seed}: {violation ?? "no violation"}");
        if (page is not null)
        {
            var drawn = Array.FindAll(lines, line => line.Register < DrawnRegisters || line.Register == culprit);
            HtmlReport.Write(seed, mutant, (violation, culprit, drawn), page);
        }

        return violation is null ? 0 : 1;
    }

    /// <summary>Prints what the loads of some seeds get from admission, and from first come, first served.</summary>
    public static int Compare(long first, long count, TextWriter output)
    {
        var runs = (
            from index in ParallelEnumerable.Range(0, checked((int)count))
            let mix = ClientRun.MixOf(first + index)
            where mix is not null
            select (
                Mix: mix,
                Ours: ClientRun.Serve(new(first + index), mix, isControl: false),
                Control: ClientRun.Serve(new(first + index), mix, isControl: true))).ToList();
        output.WriteLine("Each cell has the figure of admission, and then that of first come, first served.");
        output.WriteLine("| workload | seeds | failed visits | failed writes | failed reads |");
        output.WriteLine("| --- | --- | --- | --- | --- |");
        foreach (var kind in runs.GroupBy(static run => run.Mix.Kind).OrderBy(static kind => kind.Key))
        {
            output.WriteLine(
                $"| {kind.Key} | {kind.Count()} | {Cell(CallKind.Visit)} | {Cell(CallKind.Write)} | " +
                $"{Cell(CallKind.Read)} |");

            string Cell(CallKind calls) =>
                $"{FailedShare(kind.SelectMany(static run => run.Ours), calls)}; " +
                FailedShare(kind.SelectMany(static run => run.Control), calls);
        }

        output.WriteLine();
        output.WriteLine("| visits with two grains | goodput in an overload | seconds until calls are normal |");
        output.WriteLine("| --- | --- | --- |");
        foreach (var share in runs.Where(static run => run.Mix.Kind == WorkloadKind.Overload)
            .GroupBy(static run => run.Mix.TwoGrainShare).OrderBy(static share => share.Key))
        {
            output.WriteLine(
                $"| {share.Key:P0} | {Cell(LoadJudge.GoodputOf, "P0")} | {Cell(LoadJudge.RecoveryOf, "0")} |");

            string Cell(Func<Mix, List<SiloCall>, double> measure, string format) =>
                $"{Spread(share.Select(run => measure(run.Mix, run.Ours)), format)}; " +
                Spread(share.Select(run => measure(run.Mix, run.Control)), format);
        }

        return 0;
    }

    /// <summary>Returns the median, and the range in brackets.</summary>
    private static string Spread(IEnumerable<double> values, string format)
    {
        string[] sorted = [.. values.Order().Select(value => value.ToString(format, provider: null))];
        return $"{sorted[sorted.Length / 2]} ({sorted[0]} to {sorted[^1]})";
    }

    private static string FailedShare(IEnumerable<SiloCall> calls, CallKind kind) =>
        calls.Where(call => call.Kind == kind).Select(static call => call.Failure is null ? 0.0 : 1).ToList() switch
        {
            [] => "–",
            var failures => failures.Contains(1) ? $"{failures.Average():P1}" : "0",
        };
}
