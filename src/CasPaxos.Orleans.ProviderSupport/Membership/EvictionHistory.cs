using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text.Json;
using CasPaxos.Orleans.Failover;
using CasPaxos.Orleans.Overviews;
using CasPaxos.Registers;

namespace CasPaxos.Orleans;

/// <summary>Counts the evictions that this silo has made or refused, and keeps the latest for the console.</summary>
internal sealed class EvictionHistory(IServiceProvider services)
{
    private const int KeptMax = 10;

    private readonly EvictionTelemetry _telemetry = EvictionTelemetry.Of(HostEnvironment.Of(services));
    private readonly ConcurrentQueue<EvictionNote> _latest = [];

    public EvictionNote[] Latest => [.. _latest];

    public void Add(EvictionNote note, Enum reason)
    {
        _telemetry.Count(note, reason);
        _latest.Enqueue(note);
        if (_latest.Count > KeptMax)
        {
            _latest.TryDequeue(out _);
        }
    }
}

internal sealed class EvictionTelemetry(HostMeter meter)
{
    private readonly HostInstrument<Counter<long>> _evictions = meter.CreateCounter<long>(
        "caspaxos.silo.evictions", "{eviction}", "Evictions of other silos that this silo has made or refused.");

    public static EvictionTelemetry Of(HostEnvironment host) =>
        host.GetOrCreate(static meter => new EvictionTelemetry(meter));

    public void Count(EvictionNote note, Enum reason) => _evictions.Active.Add(
        1,
        new("outcome", note.IsRefused ? "refused" : "evicted"),
        new("reason", TagOf(reason)));

    /// <summary>Returns the released name of a cause or an obstacle, on which dashboards and alerts rely.</summary>
    public static string TagOf(Enum reason) => reason switch
    {
        EvictionCause.Crash => "witnesses",
        EvictionCause.UnconfirmedCrash or EvictionObstacle.Unconfirmed => "roll_call",
        _ => JsonNamingPolicy.SnakeCaseLower.ConvertName($"{reason}"),
    };
}
