using System.Diagnostics;
using System.Diagnostics.Metrics;
using CasPaxos.Changes;
using CasPaxos.Proposers;

namespace CasPaxos.Registers;

/// <summary>The instruments of one host's registers. <see cref="Telemetry"/> has their names and meanings.</summary>
internal sealed class RegisterTelemetry(HostMeter meter)
{
    private readonly HostInstrument<Histogram<double>> _operation =
        meter.CreateDuration(Telemetry.OperationDuration, "One operation on a register.");
    private readonly HostInstrument<Counter<long>> _round = meter.CreateCounter<long>(Telemetry.Rounds, "{round}");
    private readonly HostInstrument<Counter<long>> _oneRoundTrip =
        meter.CreateCounter<long>(Telemetry.OneRoundTrips, "{round}");
    private readonly HostInstrument<Counter<long>> _conflict =
        meter.CreateCounter<long>(Telemetry.Conflicts, "{attempt}");
    private readonly HostInstrument<Counter<long>> _failedAttempt =
        meter.CreateCounter<long>(Telemetry.FailedAttempts, "{attempt}");
    private readonly HostInstrument<UpDownCounter<long>> _attemptQueue =
        meter.CreateUpDownCounter<long>(Telemetry.Waiting, "{attempt}");
    private readonly HostInstrument<UpDownCounter<long>> _queue =
        meter.CreateUpDownCounter<long>(Telemetry.QueueLength, "{request}");
    private readonly HostInstrument<Histogram<int>> _batch =
        meter.CreateHistogram<int>(Telemetry.BatchSize, "{request}");
    private readonly HostInstrument<Histogram<double>> _batchTime =
        meter.CreateDuration(Telemetry.BatchDuration, "One batch at an acceptor.");
    private readonly HostInstrument<UpDownCounter<int>> _unreachable =
        meter.CreateUpDownCounter<int>(Telemetry.SlotUnreachable);
    private readonly HostInstrument<Counter<long>> _damage =
        meter.CreateCounter<long>(Telemetry.DamagedValues, "{value}");
    private readonly HostInstrument<Counter<long>> _contradiction =
        meter.CreateCounter<long>(Telemetry.Contradictions, "{attempt}");
    private readonly HostInstrument<Gauge<long>> _epoch = meter.CreateGauge<long>(Telemetry.ConfigurationEpoch);
    private readonly HostInstrument<Counter<long>> _copy =
        meter.CreateCounter<long>(Telemetry.CopiedRegisters, "{register}");

    public static RegisterTelemetry Of(HostEnvironment host) =>
        host.GetOrCreate(static meter => new RegisterTelemetry(meter));

    public void Configured(long epoch) => _epoch.Active.Record(epoch);

    public void Copied(int registers) => _copy.Active.Add(registers);

    public void FoundDamaged(int slot, string hop) => _damage.Active.Add(
        1, new KeyValuePair<string, object?>("slot", slot), new KeyValuePair<string, object?>("hop", hop));

    public void FoundContradiction(string hop) =>
        _contradiction.Active.Add(1, new KeyValuePair<string, object?>("hop", hop));

    public void Operated(Change change, Outcome outcome, TimeSpan duration, Activity? span)
    {
        // The names with a dot are those of OpenTelemetry's semantic conventions. A refusal is no error.
        span?.SetTag("kind", Telemetry.KindOf(change)).SetTag("outcome", Telemetry.OutcomeOf(outcome))
            .SetTag("db.system.name", "caspaxos").SetTag("db.operation.name", Telemetry.KindOf(change));
        if (outcome is not (Outcome.Applied or Outcome.Refused))
        {
            span?.SetTag("error.type", Telemetry.OutcomeOf(outcome)).SetStatus(ActivityStatusCode.Error);
        }

        if (_operation.Active.Enabled)
        {
            _operation.Active.Record(
                duration.TotalSeconds,
                new KeyValuePair<string, object?>("kind", Telemetry.KindOf(change)),
                new KeyValuePair<string, object?>("outcome", Telemetry.OutcomeOf(outcome)));
        }
    }

    /// <summary>Counts what a proposer has done between two moments.</summary>
    public void Proposed(in ProposerCounts before, in ProposerCounts after)
    {
        Add(_round, after.Reads - before.Reads, "read");
        Add(_round, after.Prepares - before.Prepares, "prepare");
        Add(_round, after.Accepts - before.Accepts, "accept");
        Add(_oneRoundTrip, after.OneRoundTrips - before.OneRoundTrips, phase: null);
        Add(_conflict, after.Conflicts - before.Conflicts, phase: null);
        Add(_failedAttempt, after.FailedAttempts - before.FailedAttempts, phase: null);
    }

    public void AttemptsWaiting(int change, string hop) =>
        _attemptQueue.Active.Add(change, new KeyValuePair<string, object?>("hop", hop));

    public void Queued(in LaneTags tags, int change) => _queue.Active.Add(change, tags.Plain);

    public void Sent(in LaneTags tags, int requests) => _batch.Active.Record(requests, tags.Plain);

    public void Answered(in LaneTags tags, long began, bool answered)
    {
        if (_batchTime.Active.Enabled)
        {
            _batchTime.Active.Record(
                Stopwatch.GetElapsedTime(began).TotalSeconds, answered ? tags.WithAnswer : tags.WithoutAnswer);
        }
    }

    public void Reachable(int slot, string hop, bool reachable) => _unreachable.Active.Add(
        reachable ? -1 : 1,
        new KeyValuePair<string, object?>("slot", slot),
        new KeyValuePair<string, object?>("hop", hop));

    private static void Add(HostInstrument<Counter<long>> counter, long count, string? phase)
    {
        if (count > 0 && phase is null)
        {
            counter.Active.Add(count);
        }
        else if (count > 0)
        {
            counter.Active.Add(count, new KeyValuePair<string, object?>("phase", phase));
        }
    }
}

/// <summary>The counts of a proposer at one moment.</summary>
internal readonly record struct ProposerCounts(
    long Reads, long Prepares, long Accepts, long OneRoundTrips, long Conflicts, long FailedAttempts)
{
    public static ProposerCounts Of(ProposerStatistics statistics) => new(
        statistics.ReadRounds,
        statistics.PrepareRounds,
        statistics.AcceptRounds,
        statistics.OneRoundTrips,
        statistics.Conflicts,
        statistics.FailedAttempts);
}

/// <summary>The tags of one lane of one acceptor, which are made only once.</summary>
internal readonly struct LaneTags
{
    public LaneTags(int slot, string lane, string hop)
    {
        Plain = new TagList { { "slot", slot }, { "lane", lane }, { "hop", hop } };
        WithAnswer = new TagList { { "slot", slot }, { "lane", lane }, { "hop", hop }, { "answered", true } };
        WithoutAnswer = new TagList { { "slot", slot }, { "lane", lane }, { "hop", hop }, { "answered", false } };
    }

    public TagList Plain { get; }

    public TagList WithAnswer { get; }

    public TagList WithoutAnswer { get; }
}
