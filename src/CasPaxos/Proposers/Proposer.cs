using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Partitions;
using CasPaxos.Records;

namespace CasPaxos.Proposers;

/// <summary>
/// Proposes changes to one register (paper §2.2). It is a state machine that takes messages and returns effects. It
/// queues operations and applies all waiting ones in one round, each with its own answer. It decides on retries,
/// backoff and deduplication. If its memory is lost, that costs a round trip, but no data.
/// </summary>
/// <remarks>Not safe for concurrent use: the host passes one message at a time.</remarks>
internal sealed partial class Proposer
{
    /// <summary>
    /// 100 ms of counters. The counter does not follow the clock more closely, because competitors expect it to rise by
    /// one with each round (trap T-P13).
    /// </summary>
    private const long ClockLagMax = 100_000;

    private readonly RegisterKey _key;
    private readonly ValueChecksum _checksum;
    private readonly ProposerId _id;
    private readonly ChangeCatalog _catalog;
    private readonly ProposerSettings _settings;
    private readonly long _firstCounter;
    private readonly Backoff _backoff;
    private readonly List<PendingOperation> _waiting = [];
    private List<Effect> _effects = [];
    private Configuration _configuration;
    private Phase? _phase;
    private PreparedBallot? _prepared;
    private long _counter;
    private long _clock;
    private long _lastAttempt;
    private long _timer;
    private bool _backingOff;
    private AdmissionState _admissionState;
    private long _contestedUntil; // The number of accept rounds at which the last conflict no longer counts.
    private long _fencedBy; // The last epoch that was reported to the host.

    /// <summary>Makes a proposer for one register.</summary>
    /// <param name="key">The register.</param>
    /// <param name="id">Random and new: no other instance may ever have the same id (rule 7).</param>
    /// <param name="counter">
    /// The counter at which its ballots start; 0 or more. A hint: with the microseconds of the clock, the first ballot
    /// of a new proposer is nearly always above all earlier ones. Safety does not depend on this.
    /// </param>
    /// <param name="configuration">The acceptors.</param>
    /// <param name="catalog">The available changes.</param>
    /// <param name="settings">Limits and timeouts.</param>
    /// <param name="random">Used for jitter, not for ids.</param>
    public Proposer(
        RegisterKey key,
        ProposerId id,
        long counter,
        Configuration configuration,
        ChangeCatalog catalog,
        ProposerSettings settings,
        Random random)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(counter);
        _key = key;
        _checksum = new ValueChecksum(key);
        _id = id;
        _firstCounter = counter;
        _counter = configuration.Floors.RaiseCounter(counter);
        _configuration = configuration.For(key);
        _catalog = catalog;
        _settings = settings;
        _backoff = new Backoff(settings, random);
    }

    /// <summary>Counts of what the proposer has done.</summary>
    public ProposerStatistics Statistics { get; } = new();

    /// <summary>
    /// The record on which the acceptors last agreed here, tombstones included; null if there is none. It shares its
    /// memory with the record of the one-round-trip path, if both are the same.
    /// </summary>
    public RegisterRecord? LastChosen { get; private set; }

    /// <summary>The position of <see cref="LastChosen"/>; null if there is none.</summary>
    public Position? Position => LastChosen?.Position;

    /// <summary>
    /// True if no operation waits or is in flight. Removing the proposer then costs at most one round trip.
    /// </summary>
    public bool IsIdle => _phase is null && _waiting.Count == 0;

    /// <summary>True while an attempt waits for admission; see <see cref="Effect.RequestAdmission"/>.</summary>
    public bool AwaitsRoom => _admissionState == AdmissionState.Asked;

    /// <summary>True while an attempt is in flight, and therefore admitted.</summary>
    public bool IsAttempting => _phase is not null;

    /// <summary>
    /// Set it if one slot never answers with a summary. The others then need not send their values
    /// (<see cref="Summaries"/>). <see cref="Effect.NearSlotMissed"/> resets it. Safety does not depend on it.
    /// </summary>
    public bool HasNearSlot { get; set; }

    /// <inheritdoc cref="Backoff.Distance"/>
    internal TimeSpan Distance { get => _backoff.Distance; set => _backoff.Distance = value; }

    /// <summary>The configuration of its next attempt: the view of its register.</summary>
    internal Configuration Configuration => _configuration;

    /// <summary>Submits an operation. An <see cref="Effect.Answer"/> follows, now or later.</summary>
    /// <param name="ticket">The caller's name for this call. Never reuse it with this proposer.</param>
    /// <param name="operation">The operation to apply.</param>
    /// <exception cref="ArgumentException">See <see cref="ChangeCatalog.Validate"/>. Nothing is sent.</exception>
    public IReadOnlyList<Effect> Submit(long ticket, Operation operation)
    {
        ArgumentNullException.ThrowIfNull(operation);
        _catalog.Validate(operation.Change);
        var pending = new PendingOperation(ticket, operation);
        if (_waiting.Count >= _settings.QueueMax)
        {
            GiveUp(pending, $"{_settings.QueueMax} operations already wait for this register, which is the limit.");
        }
        else
        {
            _waiting.Add(pending);
            Advance();
        }

        return TakeEffects();
    }

    /// <summary>
    /// Keeps the next ballots from lagging far behind the clock. A slot with a <see cref="PromiseMemory"/> would refuse
    /// them after its restart, or after the prepare of another register. The ballot that a sealed read has prepared for
    /// an absent register expires by this clock. Safety does not depend on it.
    /// </summary>
    /// <param name="counter">The counter at which a new proposer would start now; 0 or more.</param>
    public void TellTime(long counter)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(counter);
        _clock = counter;
    }

    /// <summary>
    /// Admits an attempt, which begins for all waiting operations. Has no effect if no attempt waits for admission.
    /// </summary>
    /// <param name="attemptDuration">
    /// How long attempts take at present, as measured by the host; zero if this is not known. The pauses after
    /// conflicts depend on it.
    /// </param>
    public IReadOnlyList<Effect> Admit(TimeSpan attemptDuration = default)
    {
        _backoff.AttemptDuration = attemptDuration;
        if (_admissionState == AdmissionState.Asked)
        {
            _admissionState = AdmissionState.Held;
            Advance();
        }

        return TakeEffects();
    }

    /// <summary>
    /// Handles a reply. Late, repeated and foreign replies are recognised and change nothing (rule 8).
    /// </summary>
    /// <param name="slot">The slot that replied.</param>
    /// <param name="attempt">The attempt of the request.</param>
    /// <param name="reply">The reply, or the failure to get one.</param>
    public IReadOnlyList<Effect> Receive(int slot, long attempt, AcceptorReply reply)
    {
        ArgumentNullException.ThrowIfNull(reply);
        if (_phase?.Id == attempt)
        {
            if (_phase.Awaits(slot))
            {
                OnReplyOrSummary(_phase, slot, reply);
                Advance();
            }
        }
        else if (_prepared?.Attempt == attempt)
        {
            // A reply after the quorum that ended the accept. It can still confirm or refuse the promise of the next
            // ballot.
            switch (reply)
            {
                case AcceptorReply.Accepted accepted:
                    _prepared.Confirm(slot, accepted.Promise);
                    break;
                case AcceptorReply.Refused refused when !IsImplausible(refused.Winner, _firstCounter):
                    _counter = Math.Max(_counter, refused.Winner.Counter);
                    _prepared.WasRefused = true;
                    break;
            }
        }

        return TakeEffects();
    }

    /// <summary>Handles a timer that fired. A timer that was replaced has no effect.</summary>
    public IReadOnlyList<Effect> TimerFired(long timer)
    {
        if (timer == _timer)
        {
            _backingOff = false;
            if (_phase is { } phase)
            {
                OnPhaseTimeout(phase);
            }

            Advance();
        }

        return TakeEffects();
    }

    /// <summary>
    /// Answers a caller that no longer waits. The outcome is unknown if an accept that applies the operation was sent.
    /// Otherwise it is unavailable, and no such accept will be sent.
    /// </summary>
    /// <param name="ticket">The call. Has no effect if it is already answered.</param>
    /// <param name="reason">Human-readable: why the caller no longer waits.</param>
    public IReadOnlyList<Effect> Abandon(long ticket, string reason)
    {
        if (_waiting.FindIndex(pending => pending.Ticket == ticket) is >= 0 and var index)
        {
            AbandonWaiting(index, reason);
        }
        else if (_phase?.Operations.Find(pending => pending.Ticket == ticket && !pending.Answered) is { } pending)
        {
            if (_phase is AcceptPhase accept)
            {
                MarkInDoubt(accept, pending);
            }

            GiveUp(pending, reason);
        }

        return TakeEffects();
    }

    /// <summary>
    /// Answers a caller whose remaining time may be too short for a new attempt. If no attempt for its operation has
    /// begun or is about to begin, the outcome is unavailable: nothing was sent. If the caller waited longer, the
    /// outcome might be unknown.
    /// </summary>
    /// <param name="ticket">The call. Has no effect if it is already answered.</param>
    /// <param name="reason">Human-readable: what the operation waited for.</param>
    public IReadOnlyList<Effect> AbandonUnsent(long ticket, string reason)
    {
        var index = _waiting.FindIndex(pending => pending.Ticket == ticket && pending.InDoubtSince is null);
        if (index >= 0 && (AwaitsRoom || index >= _settings.CombineMax))
        {
            AbandonWaiting(index, reason);
        }

        return TakeEffects();
    }

    /// <summary>
    /// Uses a newer configuration. An attempt in flight keeps the configuration that it began with (rule 10).
    /// </summary>
    public IReadOnlyList<Effect> Reconfigure(Configuration configuration)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        if (configuration.Epoch > _configuration.Epoch)
        {
            _configuration = configuration.For(_key);
            _counter = configuration.Floors.RaiseCounter(_counter);
            _prepared = null;
            Advance();
        }

        return TakeEffects();
    }

    private void AbandonWaiting(int index, string reason)
    {
        var pending = _waiting[index];
        _waiting.RemoveAt(index);
        GiveUp(pending, reason);
        if (_waiting.Count == 0 && AwaitsRoom)
        {
            LeaveRoom();
        }
    }

    private void Answer(PendingOperation pending, Outcome outcome)
    {
        // The caller may have given up in the meantime. An operation is answered only once.
        if (!pending.Answered)
        {
            pending.Answered = true;
            _effects.Add(new Effect.Answer(pending.Ticket, outcome));
        }
    }

    private void GiveUp(PendingOperation pending, string reason, bool unreadable = false) => Answer(
        pending,
        pending.InDoubtSince is { } since
            ? new Outcome.Unknown(pending.Operation.Id, since, reason)
            : new Outcome.Unavailable(reason, Unreadable: unreadable) { WasOutbid = pending.WasOutbid });

    private List<Effect> TakeEffects()
    {
        ProposerInvariants.AfterMessage(_phase, _admissionState, _waiting.Count, _backingOff);
        var effects = _effects;
        _effects = [];
        return effects;
    }
}

/// <summary>Whether the proposer has asked for admission, or has it (rule 24).</summary>
internal enum AdmissionState
{
    None,
    Asked,
    Held,
}
