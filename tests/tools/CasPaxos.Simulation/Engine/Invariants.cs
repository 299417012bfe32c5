using System.Globalization;
using CasPaxos.Acceptors;
using CasPaxos.Proposers;

namespace CasPaxos.Simulation;

/// <summary>A violation of an invariant.</summary>
/// <param name="Register">The register; negative if the violation concerns none in particular.</param>
/// <param name="Time">Virtual time in ticks.</param>
/// <param name="Rule">The invariant, in two or three words.</param>
/// <param name="Text">What happened.</param>
internal sealed record Breach(int Register, long Time, string Rule, string Text);

/// <summary>
/// Checks what no client can see: ballots, promises, and which values are chosen. It knows the whole cluster, so it
/// reports at once what a client would notice much later, or never.
/// </summary>
internal sealed class Invariants
{
    private readonly World _world;
    private readonly ChosenValues[] _values;
    private readonly Dictionary<(int Register, Ballot Ballot), (IReplyTarget Sender, long Attempt)> _prepared = [];

    public Invariants(World world)
    {
        _world = world;
        Epochs = world.Scenario.Faults.ReconfigureEvery > 0 ? new EpochBallots(world) : null;
        _values = new ChosenValues[world.Keys.Length];
        for (var i = 0; i < _values.Length; i++)
        {
            _values[i] = new ChosenValues(world, i);
        }
    }

    /// <summary>Checks ballots across changes of the configuration; null in a scenario without such changes.</summary>
    public EpochBallots? Epochs { get; }

    /// <summary>The first violation; null if there is none.</summary>
    public Breach? Breach { get; private set; }

    /// <summary>False if the run must stop, because it makes no progress.</summary>
    public bool GoesOn { get; private set; } = true;

    public void Violate(int register, string rule, string text)
    {
        Breach ??= new Breach(register, _world.Events.Now, rule, text);
        GoesOn &= rule != "liveness";
        if (_world.Trace.IsOn)
        {
            _world.Trace.Add(register, $"!! {rule}: {text}", "violation");
        }
    }

    /// <summary>Called when a proposer sends a request.</summary>
    public void Sent(IReplyTarget sender, Effect.Send send)
    {
        Epochs?.Sent(sender.Register, send.Request);
        switch (send.Request)
        {
            case AcceptorRequest.Prepare prepare:
                var use = (sender, send.Attempt);
                if (!_prepared.TryAdd((sender.Register, prepare.Ballot), use)
                    && _prepared[(sender.Register, prepare.Ballot)] != use)
                {
                    Violate(sender.Register, "ballot used once", $"Two attempts prepare {prepare.Ballot}.");
                }

                break;
            case AcceptorRequest.Accept accept:
                _values[sender.Register].Proposed(sender, send, accept);
                break;
        }
    }

    /// <summary>The sealed reads of a register.</summary>
    public SealedReads Sealed(int register) => _values[register].Sealed;

    /// <summary>Called when a proposer answers from the record at a position.</summary>
    public void Answered(IReplyTarget proposer, Position position) =>
        _values[proposer.Register].Answered(proposer, position);

    /// <summary>Called when a new configuration is decided.</summary>
    public void Decided() => Array.ForEach(_values, static values => values.Decided());

    /// <summary>Called when a client learns that an operation will never take effect.</summary>
    public void Refused(int register, OperationId id) => _values[register].Refused(id);

    /// <summary>Called when the answer to a request is durable.</summary>
    public void Answered(Envelope request, AcceptorReply reply)
    {
        var (values, slot, all) = (_values[request.Register], request.Send.Slot, request.Send.Configuration.All);
        switch (request.Request, reply)
        {
            case (AcceptorRequest.Prepare prepare, AcceptorReply.Promised promised)
                when promised.AcceptedBallot != AcceptorRow.Lost.Accepted:
                Epochs?.Promised(request, prepare.Ballot);
                values.Sealed.Promised(slot, prepare.Ballot, all);
                break;
            case (AcceptorRequest.Accept accept, AcceptorReply.Accepted accepted):
                values.Accepted(slot, accept.Ballot);
                if (accepted.Promise == accept.Next)
                {
                    values.Sealed.Promised(slot, accept.Next, all);
                }

                break;
        }
    }

    /// <summary>Called when the durable state of a register has changed at a slot.</summary>
    public void Stored(int slot, int register, AcceptorState before, AcceptorState after)
    {
        if (after.VersionFloor < before.VersionFloor)
        {
            Violate(register, "versions never restart", $"Acceptor {slot} lowers its version floor.");
        }

        if (after.Promised < before.Promised || after.Floor < before.Floor || after.Epoch < before.Epoch)
        {
            Violate(
                register,
                "promises never fall",
                $"Acceptor {slot} had promised {before.Promised} and promises {after.Promised} now.");
        }

        if (after.Row is { Accepted.IsZero: false } row
            && row.Accepted != before.Accepted
            && row.Accepted < before.Promised)
        {
            Violate(register, "promises are kept", $"Acceptor {slot} accepts {row.Accepted} below {before.Promised}.");
        }

        if (before.Row is { Accepted.IsZero: false } erased && after.Row is null
            && !_values[register].IsEverywhere(erased.Accepted))
        {
            Violate(
                register, "erased when everywhere", $"Acceptor {slot} erases {erased.Accepted}, which others lack.");
        }
    }

    /// <summary>Called with the last state of a register. The value of a counter must match its increments.</summary>
    public void ReadLast(int register, Snapshot current)
    {
        if (_world.Scenario.Registers[register] != Usage.Counter)
        {
            return;
        }

        var final = current.Exists ? long.Parse(current.Payload.Span, CultureInfo.InvariantCulture) : 0;
        var sums = Checker.CounterChecker.Check(_world.Recorder.History, HistoryRecorder.KeyOf(register), final);
        if (!sums.Holds)
        {
            Violate(
                register,
                "counters add up",
                $"The counter is {final}; acknowledged are {sums.Acknowledged}, possible "
                + $"{sums.Lowest} to {sums.Highest}.");
        }
    }
}
