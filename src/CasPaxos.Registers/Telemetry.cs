using System.Diagnostics;
using System.Diagnostics.Metrics;
using CasPaxos.Changes;

namespace CasPaxos.Registers;

/// <summary>
/// The metrics and traces of registers: one meter and one activity source, both named <see cref="Name"/>. Units follow
/// OpenTelemetry. No tag contains the key of a register, because there may be millions of keys.
/// </summary>
public static class Telemetry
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

    /// <summary>1 while a replica does not answer. Tags: slot, hop.</summary>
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
    /// The registers whose newest ballot a replica lacked in the last verification, or in the one under way if they are
    /// more. Those for which it did not answer count too. Only the silo that verifies reports it. Tag: slot.
    /// </summary>
    public const string SlotBehind = "caspaxos.slot.behind";

    /// <summary>The copies in a replica that the verification could not repair; as <see cref="SlotBehind"/>.</summary>
    public const string SlotUnrepaired = "caspaxos.slot.unrepaired";

    /// <summary>The size of the records in a replica, in bytes; as <see cref="SlotBehind"/>.</summary>
    public const string SlotSize = "caspaxos.slot.size";

    internal static readonly ActivitySource Source = new(Name);

    /// <summary>Makes a histogram of seconds. The default buckets of exporters are meant for milliseconds.</summary>
    internal static Histogram<double> CreateDuration(this Meter meter, string name, string description) =>
        meter.CreateHistogram(name, "s", description, tags: null, new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries =
                [0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30],
        });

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
}
