using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using CasPaxos.Registers;

namespace CasPaxos.Orleans;

/// <summary>The metrics of catch-up. A process with several nodes reports the one that is furthest behind.</summary>
internal static class CatchUpTelemetry
{
    private static readonly Meter Meter = new(Telemetry.Name);
    private static readonly ConcurrentDictionary<NodeCatchUp, bool> Nodes = [];

    private static readonly Counter<long> Copies = Meter.CreateCounter<long>(
        "caspaxos.store.copied", "{register}", "Missed writes that this node has copied from other nodes.");

    static CatchUpTelemetry()
    {
        Meter.CreateObservableGauge(
            "caspaxos.store.whole.age",
            static () => Observe(static node => node.WholeAge?.TotalSeconds),
            "s",
            "How long ago this node last held every acknowledged write. Until it knows, the time since its start.");
        Meter.CreateObservableGauge(
            "caspaxos.store.lacking",
            static () => Observe(static node => node.Lacking),
            "{register}",
            "About how many registers this node lacks.");
    }

    public static void Add(NodeCatchUp node) => Nodes[node] = true;

    public static void Remove(NodeCatchUp node) => Nodes.TryRemove(node, out _);

    public static void Copied(long rows) => Copies.Add(rows);

    private static Measurement<double>[] Observe(Func<NodeCatchUp, double?> figure) =>
        Nodes.Keys.Max(figure) is { } value ? [new(value)] : [];
}
