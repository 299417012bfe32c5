using CasPaxos.Simulation.Clients;
using CasPaxos.Simulation.Clusters;
using CasPaxos.Simulation.Queues;

namespace CasPaxos.Simulation;

/// <summary>Divides the processor time of a test run among all simulations.</summary>
internal static class Budget
{
    /// <summary>CasPaxos.Simulation.Tests runs the first seeds of each range, so these are left out here.</summary>
    private const int TestedMax = 100;

    /// <summary>The seeds at scale 1. They are rounded down, so an expensive range begins at scale 2.</summary>
    private static readonly (Feature Feature, long First, double Seeds)[] Ranges =
    [
        (Feature.Client, 0, 20),
        (Feature.Client, Duels.FirstSeed, 40),
        (Feature.Client, ChainWriters.FirstSeed, 2.5),
        (Feature.Client, ClientRun.FirstSlowAttempts, 0.5),
        (Feature.Client, ClientRun.FirstLateAnswers, 2),
        .. ListClusterWorkloads().Select(static first => (Feature.Client, first, 0.9)),
        (Feature.Coordination, 0, 25),
        (Feature.Logs, 0, 25),
        (Feature.Parts, 0, 10),
        (Feature.Streams, 0, 20),
        (Feature.Streams, QueueRun.FirstGrainSeed, 10),
        (Feature.Streams, QueueRun.FirstAbsentSeed, 10),
        (Feature.Streams, ModelOperator.FirstSeed, 10),
        (Feature.Streams, QueueRun.FirstAbsentOperatedSeed, 5),
        (Feature.Streams, SplitRun.FirstSeed, 2),
        (Feature.Healing, 0, 50),
        (Feature.Evictions, 0, 50),
        (Feature.Damage, 0, 500),
        (Feature.Growth, 0, 0.9),
    ];

    /// <summary>Runs the seeds of all simulations. The exit code is 1 if one has a violation.</summary>
    public static int Run(int scale, TextWriter output) => Ranges.Where(range => scale * range.Seeds >= 1)
        .Max(range => range.Feature.Run(range.First + TestedMax, (long)(scale * range.Seeds), output));

    private static IEnumerable<long> ListClusterWorkloads() => Enumerable.InfiniteSequence(0L, 1)
        .Select(ClusterRun.SeedOf).TakeWhile(static seed => seed != ClusterRun.FirstSeed + 1);
}
