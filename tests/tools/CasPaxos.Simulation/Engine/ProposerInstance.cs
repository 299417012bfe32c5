using System.Diagnostics;
using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Proposers;

namespace CasPaxos.Simulation;

/// <summary>Hosts one proposer. It carries out the effects that the proposer returns, and decides nothing.</summary>
internal sealed class ProposerInstance : IReplyTarget
{
    private readonly World _world;
    private readonly ProposerNode _node;
    private readonly ProposerId _id;
    private readonly Proposer _proposer;
    private readonly List<Try> _calls = [];
    private readonly Dictionary<long, int> _sealing = []; // By ticket: when a sealed read began.
    private bool _isGone;
    private long _lastTicket;
    private long _avoidsNearSlotUntil;

    public ProposerInstance(World world, ProposerNode node, int register, ProposerId id, long counter)
    {
        _world = world;
        _node = node;
        _id = id;
        Register = register;
        _proposer = new Proposer(
            world.Keys[register],
            id,
            counter,
            node.Configuration,
            world.Catalog,
            world.Scenario.Settings,
            world.Random);
    }

    public int Node => _node.Index;

    public int Register { get; }

    public bool IsIdle => _proposer.IsIdle;

    public Position? Position => _proposer.Position;

    public bool AwaitsRoom => _proposer.AwaitsRoom;

    public bool IsAttempting => _proposer.IsAttempting;

    public Try Submit(ICaller run, Operation operation, long distance)
    {
        operation = operation with { IsSoleWriter = _world.Scenario.ClaimsSoleWriter && _lastTicket % 16 != 15 };
        var call = new Try(run, this, ++_lastTicket);
        _calls.Add(call);
        if (_world.Trace.IsOn)
        {
            var since = operation.RetryPosition is { } retry ? $" since {Describe.Position(retry)}"
                : operation.FirstPosition is { } known ? $" known since {Describe.Position(known)}" : "";
            var text = $"{run} asks {this}: {Describe.Change(run.Change)}{since}, call {call.Ticket}";
            _world.Trace.Add(Register, text, "request", ("clients", $"node {Node}"));
        }

        // The proposer may answer at once, but the caller must have the call before the answer.
        _world.Events.After(distance, () => _node.Do(() =>
        {
            call.HasArrived = true;
            if (!_isGone && !call.IsOver)
            {
                var seals = _world.Invariants.Sealed(Register);
                seals.Asked(this, run.Id);
                if (run.Change is Change.SealedRead)
                {
                    _sealing.Add(call.Ticket, seals.Begun);
                }

                CarryOut(_proposer.Submit(call.Ticket, operation));
                if (call.IsAbandoned)
                {
                    AbandonNow(call);
                }
            }
        }));
        return call;
    }

    public void Abandon(Try call) => _node.Do(() => AbandonNow(call), isTimer: true);

    public void Receive(int slot, long attempt, AcceptorReply reply) => _node.Do(() =>
    {
        if (!_isGone)
        {
            CarryOut(_proposer.Receive(slot, attempt, reply));
        }
    });

    public void Reconfigure(Configuration configuration) => _node.Do(() =>
    {
        if (!_isGone)
        {
            CarryOut(_proposer.Reconfigure(configuration));
        }
    });

    /// <summary>Called when the proposer may begin an attempt.</summary>
    public void Admit() => _node.Do(() =>
    {
        if (!_isGone)
        {
            _proposer.TellTime(_world.Scenario is { Memory: not null, Counters: 2 } ? _world.Events.Now : 0);
            _proposer.HasNearSlot = _world.Scenario.Summarizes && _world.Events.Now >= _avoidsNearSlotUntil;
            CarryOut(_proposer.Admit());
        }
    });

    /// <summary>Ends the proposer and all its calls.</summary>
    public void Retire()
    {
        _isGone = true;
        _node.Room.Leave(this);
        _world.Statistics.Add(_proposer.Statistics);
        foreach (var call in _calls)
        {
            _world.Events.After(0, () => call.End(outcome: null));
        }

        _calls.Clear();
    }

    public override string ToString() => $"proposer {_id} on node {Node}";

    private void AbandonNow(Try call)
    {
        call.IsAbandoned = true;
        if (_isGone || !call.HasArrived || !_calls.Contains(call))
        {
            return;
        }

        _world.Statistics.Add(Count.Abandoned);
        CarryOut(_proposer.AbandonUnsent(call.Ticket, "The caller has too little time."));
        CarryOut(_proposer.Abandon(call.Ticket, "The caller waits no longer."));
        if (_calls.Contains(call))
        {
            _world.Invariants.Violate(Register, "answered", $"{this} did not answer abandoned call {call.Ticket}.");
        }
    }

    private void CarryOut(IReadOnlyList<Effect> effects)
    {
        for (var i = 0; i < effects.Count; i++)
        {
            switch (effects[i])
            {
                case Effect.Send send:
                    _world.Invariants.Sent(this, send);
                    _node.Room.Sent(this);
                    _world.Network.Send(this, send);
                    break;
                case Effect.SetTimer timer:
                    _world.Events.After(timer.Delay.Ticks, () => TimerFired(timer.Timer));
                    break;
                case Effect.RequestAdmission requestAdmission:
                    _node.Room.Enter(this, requestAdmission.Again);
                    break;
                case Effect.ReleaseAdmission:
                    _node.Room.Leave(this);
                    break;
                case Effect.Answer answer:
                    Answer(answer.Ticket, answer.Outcome);
                    break;
                case Effect.Damaged:
                    _world.Statistics.Add(Count.DamageFound);
                    break;
                case Effect.NearSlotMissed:
                    _world.Statistics.Add(Count.NearSlotsMissed);
                    _avoidsNearSlotUntil = _world.Events.Now + (20 * Scenario.Millisecond);
                    break;
                case Effect.Contradicted contradicted:
                    _world.Invariants.Violate(
                        Register, "one value a ballot", $"{this} finds two values for {contradicted.Ballot}.");
                    break;
                case Effect.Outdated:
                    break; // The acceptor has told the newer configuration too: see the network.
                default:
                    throw new UnreachableException();
            }
        }
    }

    private void TimerFired(long timer) => _node.Do(
        () =>
        {
            if (!_isGone)
            {
                CarryOut(_proposer.TimerFired(timer));
            }
        },
        isTimer: true);

    private void Answer(long ticket, Outcome outcome)
    {
        if (_world.Trace.IsOn)
        {
            var text = $"{this} answers call {ticket}: {Describe.Outcome(outcome)}";
            _world.Trace.Add(Register, text, "reply", ($"node {Node}", "clients"));
        }

        if (outcome is Outcome.Applied or Outcome.Refused)
        {
            _world.Invariants.Answered(this, _proposer.Position!.Value);
        }

        if (_sealing.Remove(ticket, out var begun) && outcome is Outcome.Applied)
        {
            _world.Invariants.Sealed(Register).Answered(begun, _proposer.Position!.Value.Version);
        }

        var index = _calls.FindIndex(call => call.Ticket == ticket);
        if (index < 0)
        {
            _world.Invariants.Violate(Register, "answered", $"{this} answered call {ticket} twice.");
            return;
        }

        var call = _calls[index];
        _calls.RemoveAt(index);
        call.End(outcome);
    }
}
