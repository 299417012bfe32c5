using System.Diagnostics.Metrics;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Service;

/// <summary>
/// Verifies and repairs all registers, slowly, again and again. The silo that erases does this too. It stores how far
/// it has come, so that restarts do not keep a long verification from ending. Two silos at a time are harmless.
/// </summary>
internal sealed partial class BackgroundVerifier : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private const int LoggedFindingsMax = 10;

    private static readonly TimeSpan StoreInterval = TimeSpan.FromMinutes(1);

    private readonly SiloRegisters _registers;
    private readonly CasPaxosOptions _options;
    private readonly ILogger _logger;
    private readonly RegisterHost _stores;
    private readonly JobRunner _jobs;
    private readonly VerifierTelemetry _telemetry;
    private VerificationRecord _record = new();
    private volatile Figures[] _figures = [];

    public BackgroundVerifier(
        SiloRegisters registers,
        RegisterHost stores,
        JobRunner jobs,
        IOptions<CasPaxosOptions> options,
        ILogger<BackgroundVerifier> logger)
    {
        (_registers, _options, _logger) = (registers, options.Value, logger);
        (_stores, _jobs) = (stores, jobs);
        _telemetry = VerifierTelemetry.Of(stores.HostEnvironment);
        _telemetry.Show(this);
    }

    private bool IsMine => _stores.View.CanList && _stores.Caretaker.IsHere();

    public void Participate(ISiloLifecycle lifecycle) =>
        _jobs.Add(lifecycle, new("verification", _options.VerifyInterval, stop => VerifyAsync(_registers.Client, stop))
        {
            Place = _stores.Caretaker,
            IsDue = () => _stores.View.CanList,
            LogFailure = failure => LogWaits(failure, failure.Message),
            LogsOutages = true,
        });

    public void Dispose() => _telemetry.Show(null);

    private async Task VerifyAsync(RegisterClient client, CancellationToken stop)
    {
        _record = await VerificationRecord.ReadAsync(client, stop);
        var report = _record.Running ?? new VerificationReport();
        var pace = Pace.ForPeriodic(client, _options.VerifyRate, patience: TimeSpan.MaxValue);
        var verifier = new Verifier(client, pace, _options.VerifyRepairs);
        var (storedAt, logged) = (client.Time.GetTimestamp(), 0);
        await foreach (var findings in verifier.RunAsync(report, stop))
        {
            foreach (var finding in findings.Where(IsAlarming).TakeWhile(_ => logged++ < LoggedFindingsMax))
            {
                LogFound(AuditLog.Printable(finding.Key), finding.Slot, finding.State, finding.Repaired);
            }

            _record = _record.With(report);
            _figures = [.. report.Slots.Concat(_record.Last?.Slots ?? []).Select(Figures.Of)];
            if (!IsMine)
            {
                return;
            }

            if (report.Ended is not null || client.Time.GetElapsedTime(storedAt) >= StoreInterval)
            {
                await _record.WriteAsync(client, stop);
                storedAt = client.Time.GetTimestamp();
            }
        }

        var repaired = report.Slots.Sum(static slot => slot.Repaired);
        LogVerified(report.Registers, repaired, report.Unrepaired, report.Complete);

        // Lag is normal after a slot was away.
        static bool IsAlarming(Finding finding) => finding.State is not (CopyState.Missing or CopyState.Behind);
    }

    public IEnumerable<Measurement<long>> Observe(Func<Figures, long> figure) => _figures.Length == 0 || !IsMine
        ? []
        : _figures.GroupBy(slot => _registers.Configuration.FindSlot(slot.Incarnation))
            .Where(static slot => slot.Key is not null)
            .Select(slot => new Measurement<long>(
                slot.Max(figure), new KeyValuePair<string, object?>("slot", slot.Key)));

    [LoggerMessage(2060, LogLevel.Information,
        "Verified {Registers} registers. Copies repaired: {Repaired}, not repaired: {Unrepaired}. All replicas " +
        "answered: {Complete}.")]
    private partial void LogVerified(long registers, long repaired, long unrepaired, bool complete);

    [LoggerMessage(2061, LogLevel.Warning,
        "The copy of '{Key}' in replica {Slot} is {State}. Repaired: {Repaired}. " +
        "'caspaxos inspect' shows all its copies.")]
    private partial void LogFound(string key, int slot, CopyState state, bool repaired);

    [LoggerMessage(2062, LogLevel.Warning, "The verification waits, and will be continued: {Reason}")]
    private partial void LogWaits(Exception failure, string reason);

    /// <summary>The figures of a slot at one moment, for the threads that read metrics.</summary>
    public sealed record Figures(Guid Incarnation, long Behind, long Unrepaired, long Bytes)
    {
        // The lag of a slot must not fall to 0 when the slot dies.
        public static Figures Of(SlotReport slot) =>
            new(slot.Incarnation, slot.Behind + slot.Unanswered, slot.Unrepaired, slot.Bytes);
    }
}

/// <summary>The metrics of the verification. Only the silo that verifies has them.</summary>
internal sealed class VerifierTelemetry
{
    private volatile BackgroundVerifier? _verifier;

    public VerifierTelemetry(HostMeter meter)
    {
        meter.CreateObservableGauge(Telemetry.SlotBehind, () => Observe(static slot => slot.Behind));
        meter.CreateObservableGauge(Telemetry.SlotUnrepaired, () => Observe(static slot => slot.Unrepaired));
        meter.CreateObservableGauge(Telemetry.SlotSize, () => Observe(static slot => slot.Bytes), unit: "By");
    }

    public static VerifierTelemetry Of(HostEnvironment host) =>
        host.GetOrCreate(static meter => new VerifierTelemetry(meter));

    public void Show(BackgroundVerifier? verifier) => _verifier = verifier;

    private IEnumerable<Measurement<long>> Observe(Func<BackgroundVerifier.Figures, long> figure) =>
        _verifier?.Observe(figure) ?? [];
}
