using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Jobs;

/// <summary>The metrics of durable jobs, with the tag storage. Every silo that runs jobs has them.</summary>
internal static class JobTelemetry
{
    private static readonly Meter Meter = new(Telemetry.Name);
    private static readonly ConcurrentDictionary<ShardWatch, bool> Watches = [];

    static JobTelemetry()
    {
        Meter.CreateObservableGauge(
            "caspaxos.durable_jobs.poisoned_shards",
            static () => Measure(static watch => watch.PoisonedShards),
            "{shard}",
            "Shards of durable jobs that do not run, because too many of their owners have died.");
        Meter.CreateObservableGauge(
            "caspaxos.durable_jobs.failed",
            static () => Measure(static watch => watch.FailedJobs),
            "{job}",
            "Durable jobs that do not run, because they have used up their retries.");
    }

    public static void Add(ShardWatch watch) => Watches[watch] = true;

    public static void Remove(ShardWatch watch) => Watches.TryRemove(watch, out _);

    private static IEnumerable<Measurement<double>> Measure(Func<ShardWatch, double> figure) => Watches.Keys.Select(
        watch => new Measurement<double>(figure(watch), new KeyValuePair<string, object?>("storage", watch.Storage)));
}
