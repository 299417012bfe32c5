using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Proposers;

namespace CasPaxos.Simulation.Damage;

/// <summary>
/// One attempt of the shipped proposer on slots that are damaged, down or ahead, and answer in any order (rule 21). The
/// main simulation damages only one slot, because its registers must stay readable.
/// </summary>
internal sealed class DamageRun
{
    private readonly SimulationRandom _random;
    private readonly Condition[] _slots;
    private readonly Proposer _proposer;
    private readonly List<Effect.Send> _sent = [];
    private Outcome? _outcome;

    private DamageRun(long seed)
    {
        _random = new(seed);
        Condition[] usual = [Condition.Intact, Condition.Damaged, Condition.Damaged, Condition.Down];
        _slots = _random.GetItems(_random.Chance(0.3) ? Enum.GetValues<Condition>() : usual, _random.Pick<int>([3, 5]));
        var members = Configuration.Majority(_random.NextGuid(), 1, [.. _slots.Select(_ => _random.NextGuid())]);
        _proposer = new(new("r"), new(_random.NextGuid()), 0, members, new(), ProposerSettings.Default, _random);
    }

    private enum Condition
    {
        Intact,
        Damaged,
        Down,
        Outbid,
        InNewerEpoch,
    }

    private bool HasEnded => _outcome is not null || _proposer.Statistics.FailedAttempts > 0;

    public static (string? Violation, int Unreadable) Run(long seed)
    {
        var run = new DamageRun(seed);
        var violation = run.Attempt();
        return (
            violation is null ? null : $"{violation}, with the slots {string.Join(", ", run._slots)}",
            run._outcome is Outcome.Unavailable { Unreadable: true } ? 1 : 0);
    }

    private string? Attempt()
    {
        var change = _random.Chance(0.5) ? (Change)new Change.Read() : new Change.Append(new byte[1]);
        Carry(_proposer.Submit(1, new Operation(new(_random.NextGuid()), change)));
        var (lost, hasObjection) = (0, false);
        while (!HasEnded && _sent is [.., { Request: not AcceptorRequest.Accept } last])
        {
            // A read may be followed by a prepare, whose replies count anew.
            if (_sent.RemoveAll(one => one.Attempt != last.Attempt) > 0 || _sent.Count == _slots.Length)
            {
                (lost, hasObjection) = (0, false);
            }

            var send = _sent[_random.Next(_sent.Count)];
            var reply = Answer(send);
            _sent.Remove(send);
            lost += reply is AcceptorReply.Report or AcceptorReply.Promised && _slots[send.Slot] != Condition.Damaged
                ? 0
                : 1;
            hasObjection |= reply is AcceptorReply.Refused or AcceptorReply.Fenced;
            Carry(_proposer.Receive(send.Slot, send.Attempt, reply));
            if (hasObjection && IsMajority(lost) && !HasEnded)
            {
                return "The attempt waits, although it is lost and the next one may succeed";
            }
        }

        var isUnreadable = IsMajority(_slots.Count(static slot => slot == Condition.Damaged));
        return _outcome is Outcome.Unavailable { Unreadable: true }
            ? isUnreadable ? null : "A register that may be readable is reported as unreadable"
            : isUnreadable && _slots.All(static slot => slot is not (Condition.Outbid or Condition.InNewerEpoch))
            ? "An unreadable register is not reported as such"
            : null;
    }

    private bool IsMajority(int slots) => 2 * slots > _slots.Length;

    private AcceptorReply Answer(Effect.Send send)
    {
        var (slot, other) = (_slots[send.Slot], new Ballot(500, new(_random.NextGuid())));
        var (accepted, value) = slot == Condition.Damaged ? (other, new byte[64]) : (Ballot.Zero, []);
        return slot == Condition.Down ? new AcceptorReply.Failed(MayHaveTakenEffect: false, "It is down.")
            : slot == Condition.InNewerEpoch ? new AcceptorReply.Fenced(2)
            : send.Request is AcceptorRequest.Read ? new AcceptorReply.Report(accepted, value)
            : slot == Condition.Outbid ? new AcceptorReply.Refused(other, Ballot.Zero)
            : new AcceptorReply.Promised(accepted, value);
    }

    private void Carry(IReadOnlyList<Effect> effects)
    {
        _sent.AddRange(effects.OfType<Effect.Send>());
        _outcome ??= effects.OfType<Effect.Answer>().FirstOrDefault()?.Outcome;
        if (effects.Any(static effect => effect is Effect.RequestAdmission))
        {
            Carry(_proposer.Admit());
        }
    }
}
