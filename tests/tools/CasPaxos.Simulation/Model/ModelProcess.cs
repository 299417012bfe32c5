using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Copies;
using CasPaxos.Erasing;
using CasPaxos.Proposers;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Simulation;

/// <summary>What a process of the model can do without a message.</summary>
internal enum Move
{
    Begins,
    TimesOut,
    Aborts,
}

/// <summary>The reply to one of the requests that a process has sent.</summary>
internal sealed record Replied(int Request, AcceptorReply Reply);

/// <summary>The page that a slot lists for a change.</summary>
internal sealed record Listed(int Slot, bool HasRow, Floors Floors)
{
    /// <summary>The whole row; null unless the change copies records.</summary>
    public AcceptorRow? Row { get; init; }
}

/// <summary>Hosts a shipped state machine in the model. The same inputs always lead to the same state.</summary>
/// <param name="roundsMax">The process stops before a further round. At most 7, for 32 requests.</param>
/// <param name="timeoutsMax">How often its timer may fire.</param>
internal abstract class ModelProcess(int roundsMax, int timeoutsMax)
{
    private bool _isSpent;
    private long _timer;
    private int _timeouts;

    public List<Effect.Send> Sent { get; } = [];

    public List<Observation> Observed { get; } = [];

    /// <summary>How many inputs were no replies. With it, all paths to a state have the same length.</summary>
    public int Moves { get; private set; }

    /// <summary>The last configuration that the process has decided; null for none.</summary>
    public Configuration? Decided { get; protected set; }

    /// <summary>The epoch that the process uses, if it can learn a newer one.</summary>
    public long? Epoch { get; protected set; }

    /// <summary>The slots whose pages the process waits for.</summary>
    public SlotSet Lists { get; protected set; }

    /// <summary>True if the process has done all that it is for.</summary>
    public bool HasSucceeded { get; protected set; }

    /// <summary>True if the process takes no further input. Its requests may still arrive.</summary>
    public bool IsOver => HasSucceeded || _isSpent;

    /// <summary>Everything that can still have an influence.</summary>
    public object Essence => IsOver ? (Sent, Observed, Moves, Decided) : this;

    /// <summary>False for the request of an earlier round. Its reply is lost.</summary>
    public bool Awaits(Effect.Send send) => _timer != 0 && send.Attempt == Sent[^1].Attempt;

    public virtual bool Can(Move move) => move == Move.TimesOut && _timer != 0 && _timeouts < timeoutsMax;

    /// <summary>Takes a <see cref="Move"/>, a reply, a page or a configuration.</summary>
    public void Take(object input)
    {
        Moves += input is Replied ? 0 : 1;
        _timeouts += input is Move.TimesOut ? 1 : 0;
        CarryOut(input switch
        {
            Replied(var request, var reply) => Receive(Sent[request], reply),
            Move.TimesOut => TimerFired(_timer),
            _ => React(input),
        });
    }

    protected abstract IReadOnlyList<Effect> Receive(Effect.Send send, AcceptorReply reply);

    protected abstract IReadOnlyList<Effect> TimerFired(long timer);

    /// <summary>Handles all other inputs and effects.</summary>
    protected abstract IReadOnlyList<Effect> React(object cause);

    private void CarryOut(IReadOnlyList<Effect> effects)
    {
        foreach (var effect in effects)
        {
            switch (effect)
            {
                case Effect.Send send when send.Attempt <= roundsMax:
                    Sent.Add(send);
                    break;
                case Effect.Send:
                    _isSpent = true;
                    break;
                case Effect.SetTimer timer:
                    _timer = timer.Timer;
                    break;
                default:
                    _timer = effect is Effect.Answer or Effect.Erasure or Effect.Rewrite ? 0 : _timer;
                    CarryOut(React(effect));
                    break;
            }
        }
    }
}

/// <summary>A proposer whose caller submits operations in turn; see <see cref="ModelHistory"/>.</summary>
internal sealed class ModelProposer : ModelProcess
{
    private static readonly ChangeCatalog Catalog = new();
    private static readonly Random Jitter = new NoJitter();

    private readonly Proposer _proposer;
    private string _left;
    private bool _waits;

    public ModelProposer(Configuration first, string operations, int roundsMax, long counter = 10)
        : base(roundsMax, timeoutsMax: 1)
    {
        var id = new ProposerId(ModelScenario.Id(operations[0]));
        _proposer = new Proposer(ModelScenario.Key, id, counter, first, Catalog, ProposerSettings.Default, Jitter);
        (_left, Epoch) = (operations, first.Epoch);
    }

    public override bool Can(Move move) => move == Move.Begins ? !_waits && _left is not "" : base.Can(move);

    protected override IReadOnlyList<Effect> Receive(Effect.Send send, AcceptorReply reply) =>
        _proposer.Receive(send.Slot, send.Attempt, reply);

    protected override IReadOnlyList<Effect> TimerFired(long timer) => _proposer.TimerFired(timer);

    protected override IReadOnlyList<Effect> React(object cause)
    {
        switch (cause)
        {
            case Move.Begins:
                (var letter, _left, _waits) = (_left[0], _left[1..], true);
                Observed.Add(new Observation(letter));
                return _proposer.Submit(letter, new Operation(new(ModelScenario.Id(letter)), ChangeOf(letter)));
            case Configuration configuration:
                Epoch = configuration.Epoch;
                return _proposer.Reconfigure(configuration);
            case Effect.RequestAdmission:
                return _proposer.Admit();
            case Effect.Answer { Outcome: Outcome.Applied applied } answer:
                var sight = applied.Recovered ? new Sight(null, applied.ETag.Version) : Sight.Of(applied.Current);
                Observed.Add(new Observation((char)answer.Ticket, sight));
                (_waits, HasSucceeded) = (false, _left is "");
                return [];
            default:
                return []; // After any other answer, the operation stays open.
        }
    }

    private static Change ChangeOf(char letter) => letter switch
    {
        'R' => new Change.Read(),
        'S' => new Change.SealedRead(),
        'D' => new Change.Delete(null),
        _ => new Change.Append(new[] { (byte)letter }),
    };

    private sealed class NoJitter : Random
    {
        public override long NextInt64(long maxValue) => 0;
    }
}

/// <summary>A process that does one task for the register.</summary>
internal abstract class ModelTask(int roundsMax) : ModelProcess(roundsMax, timeoutsMax: 2)
{
    /// <summary>Some proposers begin below this counter, and some above it.</summary>
    protected const long Counter = 20;

    protected RegisterTask? Task { get; set; }

    protected override IReadOnlyList<Effect> Receive(Effect.Send send, AcceptorReply reply) =>
        Task?.Receive(send.Slot, send.Attempt, reply) ?? [];

    protected override IReadOnlyList<Effect> TimerFired(long timer) => Task?.TimerFired(timer) ?? [];
}

/// <summary>Erases the register, under the configuration that it knows when it begins.</summary>
internal sealed class ModelEraser : ModelTask
{
    private Configuration _configuration;

    public ModelEraser(Configuration first, int roundsMax)
        : base(roundsMax) => (_configuration, Epoch) = (first, first.Epoch);

    /// <summary>A timeout only ends an erasure, as lost replies do.</summary>
    public override bool Can(Move move) => move == Move.Begins && Task is null;

    protected override IReadOnlyList<Effect> React(object cause)
    {
        switch (cause)
        {
            case Configuration configuration:
                (_configuration, Epoch) = (configuration, configuration.Epoch);
                return [];
            case Move.Begins:
                Epoch = null;
                Task = new Eraser(
                    ModelScenario.Key, new(ModelScenario.Id('E')), Counter, _configuration, ProposerSettings.Default);
                return Task.Begin();
            default:
                HasSucceeded = cause is Effect.Erasure { Result: ErasureResult.Erased };
                return [];
        }
    }
}

/// <summary>
/// Replaces slot 2 or sets weights, or aborts that. Each change of the configuration register is one atomic step.
/// </summary>
internal sealed class ModelController(Configuration first, int[]? weights, int roundsMax) : ModelTask(roundsMax)
{
    /// <summary>The attempt of an accept that stands for an install.</summary>
    public const long Install = -1;

    private readonly List<Listed> _pages = [];
    private ChangeStep? _step;

    public override bool Can(Move move) => move switch
    {
        Move.Begins => Decided is null,
        Move.Aborts => _step is not null,
        _ => _step is not null && base.Can(move),
    };

    protected override IReadOnlyList<Effect> React(object cause)
    {
        switch (cause)
        {
            case Move.Begins:
                var record = new ConfigurationRecord(
                    weights is null
                        ? first.BeginChange(new Member(ModelScenario.Id(4)), removed: 2)
                        : first.BeginWeighing(weights),
                    new ChangeProgress(Guid.Empty, "the model"));
                _step = new ChangeStep(record.Advance(through: null, 1, default), default, long.MaxValue);
                (Decided, Lists) = (record.Configuration, _step.Lists);
                return [];
            case Listed page:
                _step!.Add(page.Slot, page.HasRow ? [ModelScenario.Key] : [], isLast: true, page.Floors);
                Lists = _step.IsListed ? default : Lists.Except(default(SlotSet).With(page.Slot));
                _pages.AddRange(page.Row is null ? [] : [page]);
                return _step.IsListed ? Copy(_step) : [];
            case Effect.Rewrite { Result: RewriteResult.Rewritten }:
                _step!.Rewritten(ModelScenario.Key);
                return Proceed(_step);
            case Move.Aborts:
                return End(Decided!.Abort());
            default:
                return [];
        }
    }

    /// <summary>The install may arrive at any later time (rule M17).</summary>
    private IReadOnlyList<Effect> Copy(ChangeStep step)
    {
        var listed = new ListedRows(step.Configuration, source: _pages.FirstOrDefault()?.Slot ?? 0, long.MaxValue);
        foreach (var page in _pages)
        {
            var row = new CopiedRow(ModelScenario.Key, page.Row!.Accepted, page.Row.Value);
            listed.Add(page.Slot, row, page.Row.Promised, page.Floors);
        }

        _pages.Clear();
        if (listed.Find(ModelScenario.Key) is { Row: var (_, ballot, value) } agreed)
        {
            step.Copied(agreed);
            var request = new AcceptorRequest.Accept(step.Configuration.Epoch, ballot, value, ballot);
            Sent.Add(new Effect.Send(Slot: 3, Install, request, step.Configuration));
        }

        return Proceed(step);
    }

    private IReadOnlyList<Effect> Proceed(ChangeStep step)
    {
        if (step.Left.Count == 0)
        {
            HasSucceeded = true;
            return End(ConfigurationCodec.Decode(((Change.CompareAndSwap)step.ToChange()).Payload.Span).Configuration);
        }

        Task = new Rewriter(
            ModelScenario.Key, new(ModelScenario.Id('C')), Counter, step.Configuration, ProposerSettings.Default);
        return Task.Begin();
    }

    private Effect[] End(Configuration stable)
    {
        (Decided, Lists, Task, _step) = (stable, default, null, null);
        return [];
    }
}
