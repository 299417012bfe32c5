using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using CasPaxos.Simulation.Clients;
using CasPaxos.Simulation.Coordinating;
using CasPaxos.Simulation.Damage;
using CasPaxos.Simulation.Evictions;
using CasPaxos.Simulation.Growing;
using CasPaxos.Simulation.Healing;
using CasPaxos.Simulation.Logs;
using CasPaxos.Simulation.Queues;
using CasPaxos.Simulation.Uploads;

namespace CasPaxos.Simulation;

/// <summary>Runs the seeds and the mutants of one feature's simulation.</summary>
/// <param name="simulation">A class that <see cref="SeedLoop"/> can run.</param>
/// <param name="option">The option that selects it.</param>
/// <param name="counted">What its counts mean.</param>
internal sealed class SeedReport(Type simulation, string option, params string[] counted)
{
    public static readonly SeedReport Coordination = new(
        typeof(CoordinationRun), "--coordination", "acquisitions", "changes refused by a fence", "events of watches");

    public static readonly SeedReport Logs = new(typeof(LogRun), "--logs", "appends", "entries read");

    public static readonly SeedReport Parts = new(typeof(PartRun), "--parts", "values in parts", "parts deleted");

    public static readonly SeedReport Streams = new(typeof(QueueRun), "--streams", "events", "deliveries");

    public static readonly SeedReport Healing =
        new(typeof(HealingRun), "--healing", "members replaced", "stores set aside");

    public static readonly SeedReport Evictions = new(typeof(EvictionRun), "--evictions", "evictions", "refused");

    public static readonly SeedReport Damage = new(typeof(DamageRun), "--damage", "registers unreadable");

    public static readonly SeedReport Client = new(typeof(ClientRun), "--client", "operations", "unknown");

    public static readonly SeedReport Growth = new(typeof(GrowthRun), "--growth", "partitions moved", "needed");

    /// <summary>Runs seeds. The exit code is 1 if one has a violation.</summary>
    public int Run(long first, long count, TextWriter output)
    {
        var clock = Stopwatch.StartNew();
        var run = SeedLoop.EntryOf(simulation);
        var results = new ITuple[count];
        Parallel.For(0, count, index => results[index] = run(first + index));
        var wrong = results.Index().Where(static one => one.Item[0] is not null).ToList();
        foreach (var (index, result) in wrong.Take(10))
        {
            output.WriteLine($"{result[0]}. Replay: {option} --seed {first + index}");
        }

        var sums = counted.Select((meaning, index) =>
            $"{results.Sum(one => Convert.ToInt64(one[index + 1], CultureInfo.InvariantCulture)):N0} {meaning}");
        output.WriteLine(
            $"{count:N0} seeds, {string.Join(", ", sums)}, {wrong.Count} violations, " +
            $"{clock.Elapsed.TotalSeconds:N1} s.");
        return wrong.Count > 0 ? 1 : 0;
    }

    public MutantResult Hunt(Mutant mutant, long first, int seedsMax = 4000)
    {
        var clock = Stopwatch.StartNew();
        first = Math.Max(first, mutant.From);
        var broken = MutantLoader.Load(mutant).GetType(simulation.FullName!)!;
        var (seed, violation) = SeedLoop.Hunt(broken, first, seedsMax);
        return violation is null
            ? new MutantResult(mutant, null, "survived", seedsMax, clock.Elapsed)
            : new MutantResult(mutant, seed, violation, seed - first + 1, clock.Elapsed);
    }
}
