using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Records;

namespace CasPaxos.Proposers;

/// <summary>
/// A task that is done once for one register: it prepares a new ballot, and then continues from the current record. It
/// is a state machine like <see cref="Proposer"/>. Each step can be repeated, so an interrupted task is simply started
/// again.
/// </summary>
internal abstract class RegisterTask
{
    private const int PreparesMax = 3;

    private readonly ProposerId _id;
    private readonly ProposerSettings _settings;
    private readonly List<Effect> _effects = [];
    private SlotSet _answered;
    private long _counter;
    private long _attempt;
    private long _timer;
    private int _prepares;

    private protected RegisterTask(
        RegisterKey key, ProposerId id, long counter, Configuration configuration, ProposerSettings settings)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        Checksum = new ValueChecksum(key);
        Promises = new Reports(Checksum);
        Configuration = configuration.For(key);
        _id = id;
        FirstCounter = counter;
        _counter = configuration.Floors.RaiseCounter(counter);
        _settings = settings;
    }

    /// <summary>True once the result is known.</summary>
    public bool IsDone { get; private set; }

    private protected Configuration Configuration { get; }

    private protected ValueChecksum Checksum { get; }

    /// <summary>The promises of the last prepare, with the accepted values.</summary>
    private protected Reports Promises { get; private set; }

    private protected Ballot Ballot { get; private set; }

    /// <summary>The request of the current step.</summary>
    private protected AcceptorRequest? Request { get; private set; }

    /// <summary>Slots whose reply to the current request may still arrive.</summary>
    private protected SlotSet Outstanding => Configuration.All.Except(_answered);

    /// <summary>The counter at which the task began, by the clock of its host.</summary>
    private protected long FirstCounter { get; }

    /// <summary>Starts the task. Call it once.</summary>
    public IReadOnlyList<Effect> Begin()
    {
        Prepare();
        return TakeEffects();
    }

    /// <summary>Handles a reply. Late, repeated and foreign replies are ignored.</summary>
    public IReadOnlyList<Effect> Receive(int slot, long attempt, AcceptorReply reply)
    {
        // A refusal that names our own ballot answers a prepare that arrived twice. The first reply will come.
        var counts = reply is not AcceptorReply.Refused refused || refused.Winner != Ballot;
        if (!IsDone && attempt == _attempt && counts && Outstanding.Contains(slot))
        {
            _answered = _answered.With(slot);
            OnReply(slot, reply);
        }

        return TakeEffects();
    }

    /// <summary>Handles a timer that fired. A timer that was replaced has no effect.</summary>
    public IReadOnlyList<Effect> TimerFired(long timer)
    {
        if (!IsDone && timer == _timer)
        {
            OnTimeout();
        }

        return TakeEffects();
    }

    private protected abstract void OnReply(int slot, AcceptorReply reply);

    private protected abstract void OnTimeout();

    /// <summary>Ends the task without a result, so that it can be tried again.</summary>
    private protected abstract void GiveUp();

    /// <summary>Prepares a ballot above the one that won.</summary>
    /// <returns>False if that one is not plausible, or if too many prepares were refused.</returns>
    private protected bool TryOutbid(AcceptorReply.Refused refused)
    {
        if (_prepares == PreparesMax || Proposer.IsImplausible(refused.Winner, FirstCounter))
        {
            return false;
        }

        _counter = Math.Max(_counter, refused.Winner.Counter);
        Prepare();
        return true;
    }

    /// <summary>Sends a request to all acceptors.</summary>
    private protected void Ask(AcceptorRequest request)
    {
        Request = request;
        _answered = default;
        _attempt++;
        foreach (var slot in Configuration.All)
        {
            _effects.Add(new Effect.Send(slot, _attempt, request, Configuration));
        }

        SetTimer(_settings.PhaseTimeout);
    }

    /// <summary>Sends a value that is in no message yet to all acceptors, with the prepared ballot.</summary>
    private protected void AskToAccept(byte[] value)
    {
        Invariant.Require(
            !IsDone && Request is AcceptorRequest.Prepare prepare && prepare.Ballot == Ballot,
            "an erasure or a rewrite sends one accept for each prepare");
        Checksum.Write(value, Ballot);
        Ask(new AcceptorRequest.Accept(Configuration.Epoch, Ballot, value, Next: Ballot.Zero));
    }

    private protected void SetTimer(TimeSpan delay) => _effects.Add(new Effect.SetTimer(++_timer, delay));

    private protected void End(Effect result)
    {
        IsDone = true;
        _effects.Add(result);
    }

    private void Prepare()
    {
        if (_counter == Ballot.CounterMax)
        {
            GiveUp();
            return;
        }

        _prepares++;
        Promises = new Reports(Checksum);
        Ballot = new Ballot(checked(++_counter), _id);
        Ask(new AcceptorRequest.Prepare(Configuration.Epoch, Ballot));
    }

    private Effect[] TakeEffects()
    {
        Effect[] effects = [.. _effects];
        _effects.Clear();
        return effects;
    }
}
