using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Text.Json;

namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>Answers with the sizes of its process and the sum of each gauge of the product, as JSON.</summary>
internal sealed class Gauges : IFeature
{
    private static readonly MeterListener Listener = new();

    private readonly ConcurrentDictionary<string, double> _recorded = [];
    private Dictionary<string, double> _observed = [];

    public void Configure(ISiloBuilder silo)
    {
        Listener.InstrumentPublished = static (instrument, own) =>
        {
            if (instrument.Meter.Name == "CasPaxos"
                && instrument is Gauge<long> or Gauge<double> or { IsObservable: true })
            {
                own.EnableMeasurementEvents(instrument);
            }
        };
        Listener.SetMeasurementEventCallback<long>((gauge, value, _, _) => Note(gauge, value));
        Listener.SetMeasurementEventCallback<double>((gauge, value, _, _) => Note(gauge, value));
        Listener.Start();
    }

    public Task<string> AnswerAsync(IServiceProvider services, string[] words)
    {
        using var process = Process.GetCurrentProcess();
        _observed = new(_recorded)
        {
            ["memory"] = process.WorkingSet64,
            ["descriptors"] = process.HandleCount,
            ["threads"] = process.Threads.Count,
        };
        Listener.RecordObservableInstruments();
        return Task.FromResult(JsonSerializer.Serialize(_observed));
    }

    private void Note(Instrument gauge, double value)
    {
        if (gauge.IsObservable)
        {
            _observed[gauge.Name] = _observed.GetValueOrDefault(gauge.Name) + value;
        }
        else
        {
            _recorded[gauge.Name] = value;
        }
    }
}
