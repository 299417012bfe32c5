using System.Diagnostics;
using System.Diagnostics.Metrics;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans;

/// <summary>Lets the store of this node catch up, and reports it in the status, the metrics and the log.</summary>
/// <param name="interval">See <see cref="CasPaxosClusterOptions.CatchUpInterval"/>.</param>
/// <param name="logger">Gets the reason if the store stays behind.</param>
internal sealed partial class NodeCatchUp(TimeSpan interval, ILogger logger) : IAsyncDisposable
{
    /// <summary>A busy node copies a few writes in many passes. They are not worth a line of the log.</summary>
    private const int LoggedMin = 100;

    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    private readonly Meter _meter = new(Telemetry.Name);
    private volatile CatchUp? _catchUp;
    private ITimer? _timer;
    private long _startedAt;

    public void Start(RegisterHost host)
    {
        if (interval == TimeSpan.Zero)
        {
            return;
        }

        var copied = _meter.CreateCounter<long>(
            "caspaxos.store.copied", "{register}", "Missed writes that this node has copied from other nodes.");
        _meter.CreateObservableGauge(
            "caspaxos.store.whole.age",
            () => Observe(progress => (progress.WholeAge ?? Stopwatch.GetElapsedTime(_startedAt)).TotalSeconds),
            "s",
            "How long ago this node last held every acknowledged write. Until it knows, the time since its start.");
        _meter.CreateObservableGauge(
            "caspaxos.store.lacking",
            () => Observe(static progress => progress.Lacking),
            "{register}",
            "About how many registers this node lacks.");
        _startedAt = Stopwatch.GetTimestamp();
        _catchUp = new CatchUp(host.View.Configuration, configuration => host.Use(configuration), interval)
        {
            Copied = (slot, rows) =>
            {
                copied.Add(rows);
                if (rows >= LoggedMin)
                {
                    LogCopied(rows, slot);
                }
            },
        };
        _catchUp.Start();
        _timer = TimeProvider.System.CreateTimer(_ => Report(), state: null, LogInterval, LogInterval);
    }

    /// <summary>Adds how complete the store is. Any other warning is more urgent than that it is behind.</summary>
    public StoreFigures AddTo(StoreFigures store) =>
        (_catchUp is { } running ? running.Measure() : interval == TimeSpan.Zero ? null : new CopyProgress(interval))
            is not { } progress
            ? store
            : store with
            {
                CatchesUp = true,
                WholeAsOf = TimeProvider.System.GetUtcNow() - progress.WholeAge,
                Lacking = progress.Compared is null ? progress.Lacking : null,
                Warning = store.Warning ?? progress.Warning,
            };

    public async ValueTask DisposeAsync()
    {
        _meter.Dispose();
        await (_timer?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_catchUp?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    private Measurement<double>[] Observe(Func<CopyProgress, double?> figure) =>
        _catchUp?.Measure() is { } progress && figure(progress) is { } value ? [new(value)] : [];

    private void Report()
    {
        if (_catchUp!.Measure()?.Warning is { } warning)
        {
            LogBehind(warning, _catchUp.Problem ?? "none");
        }
    }

    [LoggerMessage(2036, LogLevel.Information, "This node has copied {Registers} missed writes from slot {Slot}.")]
    private partial void LogCopied(long registers, int slot);

    [LoggerMessage(2037, LogLevel.Warning, "The store of this node is behind. {State} Latest failure: {Failure}")]
    private partial void LogBehind(string state, string failure);
}
