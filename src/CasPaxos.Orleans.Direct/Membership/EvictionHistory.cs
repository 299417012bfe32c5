using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text.Json;
using CasPaxos.Orleans.Overviews;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Direct;

/// <summary>Counts the evictions that this silo has made or refused, and keeps the latest for the console.</summary>
internal sealed class EvictionHistory
{
    private const int KeptMax = 10;

    private static readonly Meter Meter = new(Telemetry.Name);

    private static readonly Counter<long> Evictions = Meter.CreateCounter<long>(
        "caspaxos.silo.evictions", "{eviction}", "Evictions of other silos that this silo has made or refused.");

    private readonly ConcurrentQueue<EvictionNote> _latest = [];

    public EvictionNote[] Latest => [.. _latest];

    public void Add(EvictionNote note, Enum reason)
    {
        Evictions.Add(
            1,
            new("outcome", note.IsRefused ? "refused" : "evicted"),
            new("reason", JsonNamingPolicy.SnakeCaseLower.ConvertName($"{reason}")));
        _latest.Enqueue(note);
        if (_latest.Count > KeptMax)
        {
            _latest.TryDequeue(out _);
        }
    }
}
