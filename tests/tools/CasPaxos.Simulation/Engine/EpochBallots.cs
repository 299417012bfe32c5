using CasPaxos.Acceptors;

namespace CasPaxos.Simulation;

/// <summary>
/// Checks the facts about ballots on which the safety of a change rests. A ballot belongs to one epoch (rule M4).
/// A change ends only after it has outbid every ballot that a quorum had promised before it (rules M5, M6 and M8).
/// During the change, no quorum promises a ballot below such a one (rule M2).
/// Clients would notice a violation only after several further coincidences.
/// </summary>
internal sealed class EpochBallots(World world)
{
    private readonly Dictionary<(int Register, Ballot Ballot), long> _epochs = [];
    private readonly Dictionary<(int Register, Ballot Ballot), SlotSet> _promises = [];
    private readonly Dictionary<(int Register, long Epoch), Ballot> _highest = []; // Promised by a quorum.
    private readonly Dictionary<(int Register, long Epoch), Ballot> _lowest = []; // The same, in joint epochs.
    private readonly Dictionary<(int Register, long Joint), Ballot> _floors = []; // Of finished changes.

    /// <summary>Called when a proposer sends a request.</summary>
    public void Sent(int register, AcceptorRequest request)
    {
        if (request is AcceptorRequest.Prepare prepare)
        {
            _epochs[(register, prepare.Ballot)] = prepare.Epoch;
        }
        else if (request is AcceptorRequest.Accept accept)
        {
            _epochs[(register, accept.Next)] = accept.Epoch;
            if (_epochs.TryGetValue((register, accept.Ballot), out var epoch) && epoch != accept.Epoch)
            {
                world.Invariants.Violate(
                    register, "one epoch a ballot", $"{accept.Ballot} of epoch {epoch} is used in {accept.Epoch}.");
            }
        }
    }

    /// <summary>Called when the promise for a prepare is durable at a slot.</summary>
    public void Promised(Envelope request, Ballot ballot)
    {
        var (register, configuration) = (request.Register, request.Send.Configuration);
        var slots = _promises.GetValueOrDefault((register, ballot)).With(request.Send.Slot);
        _promises[(register, ballot)] = slots;
        if (configuration.IsPrepareQuorum(slots))
        {
            _highest[(register, configuration.Epoch)] = Ballot.Max(ballot, Highest(register, configuration.Epoch));
            Check(register, joint: configuration.Epoch + 1);
            var key = (register, configuration.Epoch);
            if (configuration.IsJoint && !(_lowest.TryGetValue(key, out var lowest) && lowest < ballot))
            {
                _lowest[key] = ballot;
            }

            CheckOrder(register, joint: configuration.IsJoint ? configuration.Epoch : configuration.Epoch + 1);
        }
    }

    /// <summary>Called before a controller records a step of a change, with the configuration after it.</summary>
    public void Stepped(Configuration joint, Configuration next)
    {
        for (var register = 0; !next.IsJoint && register < world.Keys.Length; register++)
        {
            _floors[(register, joint.Epoch)] = next.Floors.Ballot;
            Check(register, joint.Epoch);
        }
    }

    private Ballot Highest(int register, long epoch) => _highest.GetValueOrDefault((register, epoch));

    private void CheckOrder(int register, long joint)
    {
        var old = Highest(register, joint - 1);
        if (_lowest.TryGetValue((register, joint), out var lowest) && lowest < old)
        {
            world.Invariants.Violate(
                register, "joint ballots are higher", $"A quorum of epoch {joint} promises {lowest}, below {old}.");
        }
    }

    private void Check(int register, long joint)
    {
        var old = Highest(register, joint - 1);
        if (_floors.TryGetValue((register, joint), out var floor)
            && old > Ballot.Max(floor, Highest(register, joint)))
        {
            world.Invariants.Violate(
                register, "old ballots are outbid", $"The change of epoch {joint} ends below {old}.");
        }
    }
}
