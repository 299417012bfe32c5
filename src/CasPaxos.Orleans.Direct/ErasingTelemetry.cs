using System.Diagnostics.Metrics;
using CasPaxos.Registers;
using CasPaxos.Registers.Erasing;

namespace CasPaxos.Orleans.Direct;

/// <summary>The metrics of the sweep for deleted registers.</summary>
internal static class ErasingTelemetry
{
    private static readonly Gauge<long> Tombstones = Telemetry.Meter.CreateGauge<long>(
        "caspaxos.tombstones",
        "{register}",
        "The deleted registers that this silo's last sweep has found. Tag: host.");

    private static readonly Gauge<long> Overdue = Telemetry.Meter.CreateGauge<long>(
        "caspaxos.tombstones.overdue",
        "{register}",
        "The deleted registers that this silo's last sweep has reached more than an hour too late, or for whose age " +
        "it had no memory. Tag: host.");

    public static void Record(string host, ErasingBacklog backlog)
    {
        var tag = KeyValuePair.Create("host", (object?)host);
        Tombstones.Record(backlog.Tombstones, tag);
        Overdue.Record(backlog.Overdue, tag);
    }
}
