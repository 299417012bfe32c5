using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Streaming;

/// <summary>The metrics of queues. Each silo reports its own, with the tags provider and queue.</summary>
internal static class StreamTelemetry
{
    private static readonly Meter Meter = new(Telemetry.Name);
    private static readonly ConcurrentDictionary<Observed, bool> Queues = [];

    private static readonly Counter<long> Refusals =
        Meter.CreateCounter<long>("caspaxos.stream.refused", "{event}", "Events that a full queue has refused.");

    static StreamTelemetry()
    {
        Gauge("caspaxos.stream.lag", "{event}", "Events from the oldest undelivered one on.", static now => now.Lag);
        Gauge(
            "caspaxos.stream.backlog",
            "By",
            "The size of the events from the oldest undelivered one on.",
            static now => now.LagBytes);
        Gauge("caspaxos.stream.dead_letters", "{event}", "Stored dead letters.", static now => now.DeadLetters);
    }

    /// <summary>Reports a queue until the result is disposed of.</summary>
    public static IDisposable Observe(QueueName queue, Func<Figures> read)
    {
        var observed = new Observed(TagsOf(queue), read);
        Queues[observed] = true;
        return observed;
    }

    public static void CountRefusal(QueueName queue) => Refusals.Add(1, TagsOf(queue));

    private static KeyValuePair<string, object?>[] TagsOf(QueueName queue) =>
        [new("provider", queue.Provider.Name), new("queue", queue.Number)];

    private static void Gauge(string name, string unit, string description, Func<Figures, long> figure) =>
        Meter.CreateObservableGauge(
            name,
            () => Queues.Keys.Select(queue => new Measurement<long>(figure(queue.Read()), queue.Tags)),
            unit,
            description);

    public readonly record struct Figures(long Lag, long LagBytes, long DeadLetters);

    private sealed record Observed(KeyValuePair<string, object?>[] Tags, Func<Figures> Read) : IDisposable
    {
        public void Dispose() => Queues.TryRemove(this, out _);
    }
}
