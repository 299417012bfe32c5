using System.Diagnostics.Metrics;
using CasPaxos.Registers;

namespace CasPaxos.Coordination;

/// <summary>The metrics of locks and watches. They belong to the meter of <see cref="Telemetry"/>.</summary>
internal static class CoordinationTelemetry
{
    public static readonly Histogram<double> Waited =
        Telemetry.CreateDuration("caspaxos.lock.wait.duration", "From the call for a lock to its result.");

    public static readonly Counter<long> Lost = Telemetry.Meter.CreateCounter<long>(
        "caspaxos.lock.lost", "{lock}", "Locks and places in queues that this process has lost.");

    public static readonly Counter<long> Reads =
        Telemetry.Meter.CreateCounter<long>("caspaxos.watch.reads", "{read}", "Reads of watched registers.");
}
