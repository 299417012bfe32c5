using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Coordination.Watches;
using CasPaxos.Erasing;
using CasPaxos.Proposers;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Simulation.Coordinating;

/// <summary>Three acceptors with their notices, and the proposers of two silos, on a network with faults.</summary>
internal sealed class SimulatedService
{
    private const int Slots = 3;
    private const long Millisecond = TimeSpan.TicksPerMillisecond;

    private static readonly ChangeCatalog Catalog = new();

    private readonly EventQueue _events;
    private readonly SimulationRandom _random;
    private readonly CoordinationJudge _judge;
    private readonly SimulatedProcess _host;
    private readonly MemoryAcceptor[] _acceptors = [new(), new(), new()];
    private readonly NoticeBoard[] _boards;
    private readonly Dictionary<(RegisterKey Key, bool Silo), Proposer> _proposers = [];
    private readonly Dictionary<(RegisterKey Key, Ballot Ballot), int> _votes = [];
    private readonly List<Action<Outcome>> _callers = [];

    public SimulatedService(EventQueue events, SimulationRandom random, CoordinationJudge judge)
    {
        (_events, _random, _judge, _host) = (events, random, judge, new SimulatedProcess(events, rate: 1));
        _boards = Array.ConvertAll(_acceptors, _ => new NoticeBoard(_host.Clock));
        Configuration = Configuration.Majority(random.NextGuid(), 1, [.. _acceptors.Select(_ => random.NextGuid())]);
    }

    /// <summary>Raised some time after a record was chosen, as by a proposer in the process of a watcher.</summary>
    public event Action<ChosenState>? Chosen;

    public Configuration Configuration { get; }

    /// <summary>The share of the messages that is lost, and the share that is late.</summary>
    public double Faults { get; set; }

    /// <summary>The share of the accepts that bypass the notices.</summary>
    public double Bypassing { get; init; }

    /// <summary>True if only slot 0 sends notices, and accepts reach the others much later.</summary>
    public bool HasOneInformant { get; init; }

    /// <summary>How much later the requests of subscribers arrive, in ticks.</summary>
    public long PollDelay { get; init; }

    /// <summary>The registers that were used so far.</summary>
    public RegisterKey[] Keys => [.. _proposers.Keys.Select(static one => one.Key).Distinct()];

    /// <summary>Sends a message, which may be lost or late.</summary>
    public void Transmit(Action arrive, long extra = 0)
    {
        if (!_random.Chance(Faults))
        {
            _events.After(extra + _random.NextDelay(1, (_random.Chance(Faults) ? 2000 : 3) * Millisecond), arrive);
        }
    }

    public void Execute(RegisterKey key, Operation operation, Action<Outcome> answer)
    {
        var place = (key, _random.Chance(0.1));
        var proposer = _proposers[place] = _proposers.GetValueOrDefault(place) ?? new Proposer(
            key, new(_random.NextGuid()), _events.Now, Configuration, Catalog, ProposerSettings.Default, _random);
        _callers.Add(outcome => answer(_judge.TakeOutcome(operation, outcome)));
        CarryOut(key, proposer, proposer.Submit(_callers.Count - 1, operation));
    }

    public void Poll(int slot, Cursor cursor, NoticeFilter filter, bool waits, Action<ItemPage<Notice>> answer) =>
        _events.After(PollDelay, () => _ = HasOneInformant && slot > 0 ? null
            : _host.Start(async () => answer(await _boards[slot].PollAsync(cursor, filter, waits))));

    /// <summary>An acceptor restarts, and so forgets its notices.</summary>
    public void Restart() => _boards[_random.Next(Slots)] = new NoticeBoard(_host.Clock);

    /// <summary>Tries to erase a register. Some slots miss the last step, so that their floors differ.</summary>
    public void Erase(RegisterKey key)
    {
        var eraser = new Eraser(key, new(_random.NextGuid()), _events.Now, Configuration, ProposerSettings.Default);
        for (var effects = eraser.Begin(); effects.Count > 0;)
        {
            effects = [.. effects.OfType<Effect.Send>()
                .Where(send => send.Request is not AcceptorRequest.Erase || _random.Chance(0.8))
                .SelectMany(send => eraser.Receive(send.Slot, send.Attempt, Decide(key, send)))];
        }
    }

    private void CarryOut(RegisterKey key, Proposer proposer, IReadOnlyList<Effect> effects)
    {
        foreach (var effect in effects)
        {
            switch (effect)
            {
                case Effect.Send send:
                    var isSlow = HasOneInformant && send is { Slot: > 0, Request: AcceptorRequest.Accept };
                    Transmit(() => Reply(send, Decide(key, send)), isSlow ? 25 * Millisecond : 0);
                    break;
                case Effect.SetTimer set:
                    _events.After(set.Delay.Ticks, () => CarryOut(key, proposer, proposer.TimerFired(set.Timer)));
                    break;
                case Effect.RequestAdmission:
                    _events.After(0, () => CarryOut(key, proposer, proposer.Admit()));
                    break;
                case Effect.Answer answer:
                    _callers[(int)answer.Ticket](answer.Outcome);
                    break;
            }
        }

        void Reply(Effect.Send send, AcceptorReply reply) =>
            Transmit(() => CarryOut(key, proposer, proposer.Receive(send.Slot, send.Attempt, reply)));
    }

    private AcceptorReply Decide(RegisterKey key, Effect.Send send)
    {
        AcceptorCall[] calls = [new(key, send.Request)];
        var replies = _acceptors[send.Slot].AskAsync(calls, CancellationToken.None).Result;
        _boards[send.Slot].Post(_random.Chance(Bypassing) ? [] : calls, replies);
        if ((send.Request, replies[0]) is (AcceptorRequest.Accept accept, AcceptorReply.Accepted)
            && (_votes[(key, accept.Ballot)] = _votes.GetValueOrDefault((key, accept.Ballot)) + 1) == 2)
        {
            var record = RecordCodec.Decode(accept.Value);
            _judge.TakeChosen(key, record);
            Transmit(() => Chosen?.Invoke(new ChosenState(key, record.View, record.Position)));
        }

        return replies[0];
    }
}
