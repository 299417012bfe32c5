using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Streaming;

/// <summary>The metrics of stuck consumers, with the tags provider and queue. An idle queue has none.</summary>
internal static class StuckTelemetry
{
    private static readonly Meter Meter = new(Telemetry.Name);
    private static readonly ConcurrentDictionary<Observed, bool> Queues = [];

    static StuckTelemetry()
    {
        Meter.CreateObservableGauge(
            "caspaxos.stream.stuck_consumers",
            static () => Measure(static ages => ages.Count()),
            "{consumer}",
            "Consumers of a stream queue whose deliveries have failed or had no answer for five seconds or more.");
        Meter.CreateObservableGauge(
            "caspaxos.stream.stuck_time",
            static () => Measure(static ages => ages.DefaultIfEmpty().Max()),
            "s",
            "The longest time for which a consumer of a stream queue has been stuck.");
    }

    /// <summary>Reports a queue until the result is disposed of.</summary>
    public static IDisposable Observe(StuckReporter reporter)
    {
        var observed = new Observed(reporter);
        Queues[observed] = true;
        return observed;
    }

    private static IEnumerable<Measurement<double>> Measure(Func<IEnumerable<double>, double> figure) =>
        from reporter in Queues.Keys.Select(static observed => observed.Reporter).Distinct()
        let consumers = reporter.Consumers
        select new Measurement<double>(
            figure(consumers.Look().Where(consumers.IsStuck).Select(one => consumers.AgeOf(one).TotalSeconds)),
            new("provider", reporter.Queue.Provider.Name),
            new("queue", reporter.Queue.Number));

    private sealed class Observed(StuckReporter reporter) : IDisposable
    {
        public StuckReporter Reporter => reporter;

        public void Dispose() => Queues.TryRemove(this, out _);
    }
}
