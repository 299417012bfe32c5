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

/// <summary>The simulation of one feature, with its mutants.</summary>
/// <param name="Option">The option that selects it.</param>
/// <param name="Subject">What it simulates.</param>
/// <param name="Simulation">A class that <see cref="SeedLoop"/> can run.</param>
/// <param name="Mutants">What its seeds must catch.</param>
/// <param name="Counted">What its counts mean.</param>
internal sealed record Feature(
    string Option, string Subject, Type Simulation, Mutant[] Mutants, params string[] Counted)
{
    public static readonly Feature Client = new(
        "--client", "the shipped library (default)", typeof(ClientRun), ClientMutants.All, "operations", "unknown");

    public static readonly Feature Growth = new(
        "--growth", "the planner of 100 to 300 nodes", typeof(GrowthRun), GrowthMutants.All, "moved", "needed");

    public static readonly Feature Coordination = new(
        "--coordination", "locks and watches", typeof(CoordinationRun), CoordinationMutants.All,
        "acquisitions", "changes refused by a fence", "events of watches");

    public static readonly Feature Logs = new("--logs", "logs", typeof(LogRun), LogMutants.All, "appends", "reads");

    public static readonly Feature Parts = new(
        "--parts", "large values and their collector", typeof(PartRun), PartMutants.All, "values", "parts deleted");

    public static readonly Feature Streams = new(
        "--streams", "streams", typeof(QueueRun), QueueMutants.All, "events", "deliveries");

    public static readonly Feature Healing = new(
        "--healing", "the replacement of lost nodes", typeof(HealingRun), HealingMutants.All, "replaced", "set aside");

    public static readonly Feature Evictions = new(
        "--evictions", "the guard of evictions", typeof(EvictionRun), EvictionMutants.All, "evictions", "refused");

    public static readonly Feature Damage = new(
        "--damage", "a register with several damaged copies", typeof(DamageRun), DamageMutants.All, "unreadable");

    public static readonly Feature[] All =
        [Client, Coordination, Logs, Parts, Streams, Healing, Evictions, Damage, Growth];

    /// <summary>Returns null for a mutant of the protocol.</summary>
    public static Feature? Of(Mutant mutant) => Array.Find(All, feature => feature.Mutants.Contains(mutant));

    /// <summary>Runs seeds. The exit code is 1 if one has a violation.</summary>
    public int Run(long first, long count, TextWriter output)
    {
        var clock = Stopwatch.StartNew();
        var run = SeedLoop.EntryOf(Simulation);
        var results = new ITuple[count];
        Parallel.For(0, count, index => results[index] = run(first + index));
        var wrong = results.Index().Where(static one => one.Item[0] is not null).ToList();
        foreach (var (index, result) in wrong.Take(10))
        {
            output.WriteLine($"{result[0]}. Replay: {Option} --seed {first + index}");
        }

        var sums = Counted.Select((meaning, index) =>
            $"{results.Sum(one => Convert.ToInt64(one[index + 1], CultureInfo.InvariantCulture)):N0} {meaning}");
        output.WriteLine(
            $"{Option} --first {first} --seeds {count}: {string.Join(", ", sums)}, {wrong.Count} violations, " +
            $"{clock.Elapsed.TotalSeconds:N1} s.");
        return wrong.Count > 0 ? 1 : 0;
    }

    public (long Seed, string? Violation) Hunt(Mutant mutant, long first) =>
        SeedLoop.Hunt(MutantLoader.Load(mutant).GetType(Simulation.FullName!)!, first, this == Growth ? 30 : 4000);
}
