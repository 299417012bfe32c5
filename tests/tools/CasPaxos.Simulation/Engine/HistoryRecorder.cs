using System.Globalization;
using CasPaxos.Changes;
using CasPaxos.Checker;
using CasPaxos.Testing.Load;

namespace CasPaxos.Simulation;

/// <summary>Records the operations of the clients and their outcomes, in the checker's format.</summary>
internal sealed class HistoryRecorder(int registers)
{
    private readonly List<HistoryOperation> _history = [];
    private readonly int[] _unknown = new int[registers];

    public IReadOnlyList<HistoryOperation> History => _history;

    /// <summary>Possible last reads. Each of them must fit the history in place of the real one.</summary>
    public List<HistoryOperation> PossibleReads { get; } = [];

    /// <summary>How many changes of a register have an unknown outcome, or wait for a later try.</summary>
    public int UnknownAt(int register) => _unknown[register];

    /// <summary>Adds to the number of changes that wait for a later try.</summary>
    public void Park(int register, int more) => _unknown[register] += more;

    public static RegisterKey KeyFor(int register) => new(KeyOf(register));

    public static string KeyOf(int register) => register.ToString(CultureInfo.InvariantCulture);

    /// <summary>Records the end of an operation.</summary>
    /// <param name="world">Has the statistics and the clock.</param>
    /// <param name="client">The name of the client.</param>
    /// <param name="run">The operation.</param>
    /// <param name="start">When the operation began.</param>
    /// <param name="outcome">The last outcome that the client got; null if it got none.</param>
    public void Add(World world, string client, OperationRun run, long start, Outcome? outcome)
    {
        Tally(world.Statistics, outcome);
        if (world.Trace.IsOn && run.Change.IsRead && outcome is Outcome.Applied { Position: { } seen })
        {
            world.Trace.AddRead(run.Register, start / 100, seen, $"the read of {run} takes effect");
        }

        var told = run.Change is Change.Custom { Name: Workload.Ensure } ensure
            ? Translate(ensure, outcome)
            : Translate(outcome);
        _unknown[run.Register] += told is HistoryOutcome.Unknown && !run.Change.IsRead ? 1 : 0;
        var end = told is HistoryOutcome.Unknown ? HistoryOperation.NeverEnded : world.Stamp();
        _history.Add(new HistoryOperation(client, KeyOf(run.Register), Translate(run.Change), told, start, end));
    }

    public void AddLastRead(World world, int register, long start, Outcome.Applied outcome) =>
        _history.Add(LastRead(world, register, start, outcome));

    public void AddPossibleRead(World world, int register, Snapshot found) => PossibleReads.Add(
        LastRead(world, register, world.Stamp(), new Outcome.Applied(found.ETag, found, Recovered: false)));

    /// <summary>Checks the history, and then each possible last read in place of the real one.</summary>
    public CheckResult Check()
    {
        var result = LinearizabilityChecker.Check(_history);
        foreach (var read in PossibleReads.TakeWhile(_ => result is CheckResult.Linearizable))
        {
            var others = _history.Where(operation => operation.Key == read.Key && operation.Client != read.Client);
            result = LinearizabilityChecker.Check([.. others, read]);
        }

        return result;
    }

    private static HistoryOperation LastRead(World world, int register, long start, Outcome.Applied outcome) => new(
        "last read", KeyOf(register), HistoryAction.Read.Instance, Translate(outcome), start, world.Stamp());

    private static void Tally(Statistics statistics, Outcome? outcome)
    {
        statistics.Add(outcome switch
        {
            Outcome.Applied => Count.Applied,
            Outcome.Refused => Count.Refused,
            Outcome.Unavailable => Count.Unavailable,
            Outcome.Faulted => Count.Faulted,
            _ => Count.Unknown,
        });
        statistics.Add(Count.Recovered, outcome is Outcome.Applied { Recovered: true } ? 1 : 0);
    }

    private static HistoryAction Translate(Change change) => change is Change.Custom custom
        ? new HistoryAction.Create(PayloadText.FromBytes(custom.Arguments.Span))
        : Histories.Asked(change);

    /// <summary>If the register exists, this change keeps it. For the checker, that is a refused creation.</summary>
    private static HistoryOutcome Translate(Change.Custom ensure, Outcome? outcome) => outcome switch
    {
        // The outcome does not tell whether the change created the register or kept it.
        Outcome.Applied { Recovered: true, ETag.IsAbsent: true } => HistoryOutcome.Unknown.Instance,
        Outcome.Applied { Recovered: false, Current: var kept }
            when !kept.Payload.Span.SequenceEqual(ensure.Arguments.Span) =>
            Histories.Answered(new Outcome.Refused(RefusalReason.Exists, kept)),
        _ => Translate(outcome),
    };

    private static HistoryOutcome Translate(Outcome? outcome) => outcome switch
    {
        null => HistoryOutcome.Unknown.Instance,

        // The checker has no such reason, because the state of the register does not cause it. Nothing was done.
        Outcome.Refused { Reason: RefusalReason.IdReused } => HistoryOutcome.Unavailable.Instance,

        // Like a refusal, a change that throws has no effect because of the register's state.
        Outcome.Faulted => new HistoryOutcome.Refused(HistoryRefusal.Unspecified, HistorySnapshot.NotReported.Instance),
        _ => Histories.Answered(outcome),
    };
}
