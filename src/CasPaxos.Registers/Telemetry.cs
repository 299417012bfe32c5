using System.Diagnostics;
using System.Diagnostics.Metrics;
using CasPaxos.Changes;
using CasPaxos.Proposers;

namespace CasPaxos.Registers;

/// <summary>
/// The metrics and traces of registers: one meter and one activity source, both named <see cref="Name"/>. Units follow
/// OpenTelemetry. No tag contains the key of a register, because there may be millions of keys.
/// </summary>
public static partial class Telemetry
{
    /// <summary>The name of the <see cref="Meter"/> and of the <see cref="ActivitySource"/>.</summary>
    public const string Name = "CasPaxos";

    /// <summary>The duration of an operation in seconds, from its call to its answer. Tags: kind, outcome.</summary>
    public const string OperationDuration = "caspaxos.operation.duration";

    /// <summary>Rounds of messages to the acceptors. Tag: phase (read, prepare, accept).</summary>
    public const string Rounds = "caspaxos.rounds";

    /// <summary>Changes that needed no prepare (the one-round-trip path).</summary>
    public const string OneRoundTrips = "caspaxos.one_round_trips";

    /// <summary>Attempts that ended because another proposer had a higher ballot.</summary>
    public const string Conflicts = "caspaxos.conflicts";

    /// <summary>Failed attempts that were followed by another one.</summary>
    public const string FailedAttempts = "caspaxos.failed_attempts";

    /// <summary>Registers whose next round waits for admission. Tag: hop.</summary>
    public const string Waiting = "caspaxos.attempts.waiting";

    /// <summary>Requests that wait for an acceptor. Tags: slot, lane, hop.</summary>
    public const string QueueLength = "caspaxos.acceptor.queue";

    /// <summary>
    /// The number of requests in a batch. At the hop <c>store</c>, a batch of a database is one statement and, for
    /// writes, one commit. Tags: slot, lane, hop.
    /// </summary>
    public const string BatchSize = "caspaxos.acceptor.batch.size";

    /// <summary>
    /// The duration of a batch in seconds, from sending it to its answer. Tags: slot, lane, hop, answered.
    /// </summary>
    public const string BatchDuration = "caspaxos.acceptor.batch.duration";

    /// <summary>1 while a slot does not answer. Tags: slot, hop.</summary>
    public const string SlotUnreachable = "caspaxos.slot.unreachable";

    /// <summary>Values that failed their checksum when an acceptor reported them. Tags: slot, hop.</summary>
    public const string DamagedValues = "caspaxos.damaged_values";

    /// <summary>Attempts that failed because acceptors hold two different values for one ballot. Tag: hop.</summary>
    public const string Contradictions = "caspaxos.contradictions";

    /// <summary>The epoch of the configuration that this process has learned last.</summary>
    public const string ConfigurationEpoch = "caspaxos.configuration.epoch";

    /// <summary>Registers that this process has copied for changes of the members.</summary>
    public const string CopiedRegisters = "caspaxos.change.copied";

    /// <summary>
    /// The registers whose newest ballot a slot lacked in the last verification, or in the one under way if they are
    /// more. Those for which it did not answer count too. Only the silo that verifies reports it. Tag: slot.
    /// </summary>
    public const string SlotBehind = "caspaxos.slot.behind";

    /// <summary>The copies in a slot that the verification could not repair; as <see cref="SlotBehind"/>.</summary>
    public const string SlotUnrepaired = "caspaxos.slot.unrepaired";

    /// <summary>The size of the records in a slot, in bytes; as <see cref="SlotBehind"/>.</summary>
    public const string SlotSize = "caspaxos.slot.size";

    internal static readonly ActivitySource Source = new(Name);

    internal static readonly Meter Meter = new(Name);
    private static readonly Histogram<double> Operation =
        CreateDuration(OperationDuration, "One operation on a register.");
    private static readonly Counter<long> Round = Meter.CreateCounter<long>(Rounds, "{round}");
    private static readonly Counter<long> OneRoundTrip = Meter.CreateCounter<long>(OneRoundTrips, "{round}");
    private static readonly Counter<long> Conflict = Meter.CreateCounter<long>(Conflicts, "{attempt}");
    private static readonly Counter<long> FailedAttempt = Meter.CreateCounter<long>(FailedAttempts, "{attempt}");
    private static readonly UpDownCounter<long> AttemptQueue = Meter.CreateUpDownCounter<long>(Waiting, "{attempt}");
    private static readonly UpDownCounter<long> Queue = Meter.CreateUpDownCounter<long>(QueueLength, "{request}");
    private static readonly Histogram<int> Batch = Meter.CreateHistogram<int>(BatchSize, "{request}");
    private static readonly Histogram<double> BatchTime = CreateDuration(BatchDuration, "One batch at an acceptor.");
    private static readonly UpDownCounter<int> Unreachable = Meter.CreateUpDownCounter<int>(SlotUnreachable);
    private static readonly Counter<long> Damage = Meter.CreateCounter<long>(DamagedValues, "{value}");
    private static readonly Counter<long> Contradiction = Meter.CreateCounter<long>(Contradictions, "{attempt}");
    private static readonly Gauge<long> Epoch = Meter.CreateGauge<long>(ConfigurationEpoch);
    private static readonly Counter<long> Copy = Meter.CreateCounter<long>(CopiedRegisters, "{register}");

    /// <summary>Makes a histogram of seconds. The default buckets of exporters are meant for milliseconds.</summary>
    internal static Histogram<double> CreateDuration(string name, string description) =>
        Meter.CreateHistogram(name, "s", description, tags: null, new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries =
                [0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30],
        });

    internal static void Configured(long epoch) => Epoch.Record(epoch);

    internal static void Copied(int registers) => Copy.Add(registers);

    internal static void FoundDamaged(int slot, string hop) => Damage.Add(
        1, new KeyValuePair<string, object?>("slot", slot), new KeyValuePair<string, object?>("hop", hop));

    internal static void FoundContradiction(string hop) =>
        Contradiction.Add(1, new KeyValuePair<string, object?>("hop", hop));

    internal static void Operated(Change change, Outcome outcome, TimeSpan duration, Activity? span)
    {
        // The names with a dot are those of OpenTelemetry's semantic conventions. A refusal is no error.
        span?.SetTag("kind", KindOf(change)).SetTag("outcome", OutcomeOf(outcome))
            .SetTag("db.system.name", "caspaxos").SetTag("db.operation.name", KindOf(change));
        if (outcome is not (Outcome.Applied or Outcome.Refused))
        {
            span?.SetTag("error.type", OutcomeOf(outcome)).SetStatus(ActivityStatusCode.Error);
        }

        if (Operation.Enabled)
        {
            Operation.Record(
                duration.TotalSeconds,
                new KeyValuePair<string, object?>("kind", KindOf(change)),
                new KeyValuePair<string, object?>("outcome", OutcomeOf(outcome)));
        }
    }

    /// <summary>Counts what a proposer has done between two moments.</summary>
    internal static void Proposed(in ProposerCounts before, in ProposerCounts after)
    {
        Add(Round, after.Reads - before.Reads, "read");
        Add(Round, after.Prepares - before.Prepares, "prepare");
        Add(Round, after.Accepts - before.Accepts, "accept");
        Add(OneRoundTrip, after.OneRoundTrips - before.OneRoundTrips, phase: null);
        Add(Conflict, after.Conflicts - before.Conflicts, phase: null);
        Add(FailedAttempt, after.FailedAttempts - before.FailedAttempts, phase: null);
        Add(FormerTelemetry.Setbacks, after.FailedAttempts - before.FailedAttempts, phase: null);
    }

    internal static void AttemptsWaiting(int change, string hop) =>
        AttemptQueue.Add(change, new KeyValuePair<string, object?>("hop", hop));

    internal static void Queued(in LaneTags tags, int change) => Queue.Add(change, tags.Plain);

    internal static void Sent(in LaneTags tags, int requests) => Batch.Record(requests, tags.Plain);

    internal static void Answered(in LaneTags tags, long began, bool answered)
    {
        if (BatchTime.Enabled)
        {
            BatchTime.Record(
                Stopwatch.GetElapsedTime(began).TotalSeconds, answered ? tags.WithAnswer : tags.WithoutAnswer);
        }
    }

    internal static void Reachable(int slot, string hop, bool reachable) => Unreachable.Add(
        reachable ? -1 : 1,
        new KeyValuePair<string, object?>("slot", slot),
        new KeyValuePair<string, object?>("hop", hop));

    internal static string KindOf(Change change) => change switch
    {
        Change.Read => "read",
        Change.SealedRead => "sealed-read",
        Change.Put => "put",
        Change.Create => "create",
        Change.CompareAndSwap => "compare-and-swap",
        Change.Delete => "delete",
        Change.Increment => "increment",
        Change.Append => "append",
        Change.Fence or Change.Unfence => "fence",
        _ => "custom",
    };

    internal static string OutcomeOf(Outcome outcome) => outcome switch
    {
        Outcome.Applied => "applied",
        Outcome.Refused => "refused",
        Outcome.Unknown => "unknown",
        Outcome.Unavailable => "unavailable",
        _ => "faulted",
    };

    private static void Add(Counter<long> counter, long count, string? phase)
    {
        if (count > 0 && phase is null)
        {
            counter.Add(count);
        }
        else if (count > 0)
        {
            counter.Add(count, new KeyValuePair<string, object?>("phase", phase));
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
