using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Proposers;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Proposers;

/// <summary>
/// Carries the messages of one register's proposer. Its mailbox passes them to the proposer one at a time, and the host
/// carries out the resulting effects. It makes no decisions.
/// </summary>
/// <remarks>
/// Only one thread at a time empties the mailbox, and no thread waits for it. The lane that received a reply also
/// handles it. If a custom change may run, the thread pool handles the reply instead. So a custom change that blocks
/// delays only its own register.
/// </remarks>
internal sealed class ProposerHost : IReplyTarget, IAdmissionTarget, IThreadPoolWorkItem
{
    /// <summary>The approximate size of a host without the remembered value, in bytes.</summary>
    private const int RecordOverhead = 2048;

    private readonly Lock _gate = new(); // For the mailbox. The rest belongs to the thread that empties it.
    private readonly RegisterKey _key;
    private readonly Proposer _proposer;
    private readonly Stripe _stripe;
    private readonly ProposerHosts _hosts;
    private readonly ConfigurationSource _configurations;
    private readonly Admission.Seat _seat;
    private readonly OpenCalls _calls = new();
    private readonly ProposerTimer _timer;
    private readonly TimeProvider _time;
    private Configuration _configuration; // That of the proposer.
    private List<Mail> _mail = [];
    private List<Mail> _reading = [];
    private bool _emptying;
    private bool _retired;
    private volatile bool _isCustom; // A custom change was submitted, so application code may run here.
    private long _lastTicket;
    private bool _isAdmitted; // The proposer does not know it yet.
    private ProposerCounts _counted;
    private RequestTraces? _traces;
    private string? _lastFailure;
    private RegisterRecord? _seen;
    private long _bytes; // The size that was last reported to the other hosts.

    /// <summary>Makes the host of a register.</summary>
    /// <param name="key">The register.</param>
    /// <param name="make">Makes its proposer with a configuration.</param>
    /// <param name="stripe">The stripe of the register.</param>
    /// <param name="hosts">All hosts of the client.</param>
    /// <param name="configurations">The newest configuration.</param>
    /// <param name="time">The clock.</param>
    public ProposerHost(
        RegisterKey key,
        Func<Configuration, Proposer> make,
        Stripe stripe,
        ProposerHosts hosts,
        ConfigurationSource configurations,
        TimeProvider time)
    {
        _configurations = configurations;
        _configuration = configurations.Current;
        _key = key;
        _proposer = make(_configuration);
        _stripe = stripe;
        _hosts = hosts;
        _time = time;
        _seat = new Admission.Seat(this, key);
        Admission = stripe.AdmissionOf(_proposer.Configuration);
        _timer = new ProposerTimer(hosts.Options, time, this);
    }

    /// <summary>The timestamp of its last use.</summary>
    public long UsedAt { get; set; }

    /// <summary>True if nothing is in flight. Another thread may see an old value.</summary>
    public bool IsIdle => _proposer.IsIdle;

    /// <summary>True if the register is probably used again. Another thread may see an old value.</summary>
    public bool IsInUse => _calls.HasReplaced ? _seen?.IsTombstone != true : _lastTicket > 2;

    public ProposerStatistics Statistics => _proposer.Statistics;

    /// <summary>That of the register's team. It changes only between two attempts.</summary>
    public Admission Admission { get; private set; }

    /// <summary>Why recent requests failed, for the reason of a failed operation.</summary>
    public string? LastFailure => Volatile.Read(ref _lastFailure)
        ?? (Admission.Problems() is { Length: > 0 } problems ? problems : null);

    /// <summary>The state on which the acceptors last agreed here; null if there is none.</summary>
    public Snapshot? LastSeen => Volatile.Read(ref _seen)?.View;

    /// <summary>The position of the register at that time, tombstones included.</summary>
    public Position? Position => Volatile.Read(ref _seen)?.Position;

    private int? RecordBytes => _seen?.Payload.Length;

    /// <summary>Submits a valid operation. Returns null if the host was retired: use another one then.</summary>
    public (long Ticket, Task<Outcome> Outcome)? Submit(Operation operation, Demand demand)
    {
        if (operation.Change is Change.Custom)
        {
            _isCustom = true;
        }

        var call = new TaskCompletionSource<Outcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        var ticket = Interlocked.Increment(ref _lastTicket);
        var mail = new Mail.Submitted(ticket, operation, demand, call, RequestTraces.OfCurrentOperation(_traces));
        return Post(mail, here: true) ? (ticket, call.Task) : null;
    }

    public void Abandon(long ticket, string reason) => Post(new Mail.Abandoned(ticket, reason));

    /// <summary>Abandons an operation that has not begun; see <see cref="Proposer.AbandonUnsent"/>.</summary>
    public void AbandonUnsent(long ticket, string reason) => Post(new Mail.Unsent(ticket, reason));

    /// <summary>Admits the attempt of the proposer.</summary>
    public void Admitted() => Post(new Mail.Admitted());

    public void TimerFired() => Post(new Mail.TimerFired());

    public void Receive(int slot, long attempt, AcceptorReply reply)
    {
        var mail = new Mail.Replied(slot, attempt, reply);
        if (mail.Failure is { } failure)
        {
            Volatile.Write(ref _lastFailure, SlotAvailability.Describe(slot, failure));
        }

        Post(mail, here: true);
    }

    /// <summary>Retires the host if nothing is in flight.</summary>
    public bool TryRetire()
    {
        lock (_gate)
        {
            if (!_retired && !_emptying && _proposer.IsIdle)
            {
                _retired = true;
                _timer.Close();
                Remember(bytes: 0);
            }

            return _retired;
        }
    }

    void IThreadPoolWorkItem.Execute() => Empty(isBorrowed: false);

    /// <summary>Puts a message into the mailbox, and makes sure that a thread empties it.</summary>
    /// <param name="mail">The message.</param>
    /// <param name="here">True to empty it on this thread, if no other thread does.</param>
    /// <returns>False if the host is retired.</returns>
    private bool Post(Mail mail, bool here = false)
    {
        lock (_gate)
        {
            if (_retired)
            {
                return false;
            }

            _mail.Add(mail);
            if (_emptying)
            {
                return true;
            }

            _emptying = true;
        }

        if (here && mail is Mail.Submitted)
        {
            BatchScope.Defer(EmptyHere);
        }
        else if (here)
        {
            EmptyHere();
        }
        else
        {
            Surroundings.Queue(this);
        }

        return true;
    }

    private void EmptyHere() => Empty(isBorrowed: true);

    private void Empty(bool isBorrowed)
    {
        for (var round = 0L; ; round++)
        {
            lock (_gate)
            {
                if (_mail.Count == 0)
                {
                    _emptying = false;
                    return;
                }

                if (isBorrowed && (round > 0 || _isCustom))
                {
                    break; // Do not keep a caller's thread busy with later messages, or with application code.
                }

                (_mail, _reading) = (_reading, _mail);
            }

            try
            {
                foreach (var mail in _reading)
                {
                    Reconfigure();
                    CarryOut(Take(mail));
                }

                while (_isAdmitted) // Only now, so that all operations in the mailbox share the attempt.
                {
                    _isAdmitted = false;
                    CarryOut(Admit());
                }

                Invariant.Require(_calls.IsEmpty || !_proposer.IsIdle, "an idle proposer has answered all calls");
            }
#pragma warning disable CA1031 // A defect in this library. Callers must get the exception, and not wait forever.
            catch (Exception exception)
#pragma warning restore CA1031
            {
                Fail(exception);
                return;
            }

            _reading.Clear();
        }

        Surroundings.Queue(this);
    }

    /// <summary>Gives the proposer the newest configuration, if it does not have it yet.</summary>
    private void Reconfigure()
    {
        var newest = _configurations.Current;
        if (!ReferenceEquals(newest, _configuration))
        {
            _configuration = newest;
            CarryOut(_proposer.Reconfigure(newest));
        }
    }

    private IReadOnlyList<Effect> Take(Mail mail)
    {
        switch (mail)
        {
            case Mail.Submitted submitted:
                _traces = submitted.Traces;
                _calls.Add(submitted);
                return _proposer.Submit(submitted.Ticket, submitted.Operation);
            case Mail.Replied replied:
                _traces?.Ended(replied.Slot, replied.Attempt, replied.Reply);
                _timer.Received(replied.Slot, replied.Attempt, replied.Reply);
                return _proposer.Receive(replied.Slot, replied.Attempt, replied.Reply);
            case Mail.Abandoned abandoned:
                return _proposer.Abandon(abandoned.Ticket, abandoned.Reason);
            case Mail.Unsent unsent:
                return _proposer.AbandonUnsent(unsent.Ticket, unsent.Reason);
            case Mail.Admitted:
                // The proposer may have left since, and may be waiting again.
                return Admission.IsInside(_seat) ? Admit() : [];
            case Mail.Learned:
                return []; // The proposer already has the configuration.
            default:
                return _timer.FindDue() is { } timer ? _proposer.TimerFired(timer) : [];
        }
    }

    private IReadOnlyList<Effect> Admit()
    {
        _proposer.TellTime(Ballot.CounterAt(_time.GetUtcNow()));
        _proposer.HasNearSlot = _stripe.HasNearSlot(_proposer.Configuration);
        _proposer.Distance = _proposer.Statistics.Conflicts > 0 ? _stripe.DistanceOf(_proposer.Configuration) : default;
        return _proposer.Admit(Admission.AttemptDuration);
    }

    private void CarryOut(IReadOnlyList<Effect> effects)
    {
        Count();
        if (_seen != _proposer.LastChosen)
        {
            if (_seen?.Position != _proposer.Position)
            {
                _hosts.Announce(_key, _proposer.LastChosen!);
                if (_proposer.LastChosen is { IsTombstone: true } && _seen is { IsTombstone: false })
                {
                    _hosts.RemoveUnlessUsed(_key);
                }
            }

            Volatile.Write(ref _seen, _proposer.LastChosen);
            Remember(_proposer.LastChosen is { } seen ? RecordOverhead + seen.Payload.Length : 0);
        }

        for (var i = 0; i < effects.Count; i++)
        {
            switch (effects[i])
            {
                case Effect.Send send:
                    _traces?.Began(send);
                    _timer.Sent(send);
                    _stripe.Send(_key, send, this);
                    break;
                case Effect.SetTimer set:
                    _timer.Set(set);
                    break;
                case Effect.RequestAdmission requestAdmission:
                    Admission = _stripe.AdmissionOf(_proposer.Configuration);
                    _isAdmitted = Admission.Enter(
                        _seat, requestAdmission.Again, RecordBytes, _calls.LatestBytes, _calls.LatestDemand);
                    break;
                case Effect.ReleaseAdmission:
                    _isAdmitted = false;
                    _timer.Stop();
                    Admission.Leave(_seat, RecordBytes);
                    break;
                case Effect.Answer answer:
                    _calls.Answer(answer);
                    break;
                case Effect.Damaged damaged:
                    Volatile.Write(ref _lastFailure, Alarms.DamageAt(damaged.Slot));
                    _hosts.Alarms.Damaged(_key, damaged.Slot);
                    break;
                case Effect.NearSlotMissed:
                    _stripe.AvoidNearSlot();
                    break;
                case Effect.Contradicted contradicted:
                    _hosts.Alarms.Contradicted(_key, contradicted.Ballot);
                    break;
                case Effect.Outdated outdated:
                    Volatile.Write(
                        ref _lastFailure,
                        $"the cluster is at configuration epoch {outdated.Epoch}, which this client has not loaded");
                    _ = Detached.Start(() => LearnAsync(outdated.Epoch));
                    break;
            }
        }
    }

    /// <summary>Waits for the newer configuration, and wakes the proposer.</summary>
    private async Task LearnAsync(long epoch)
    {
        await _configurations.LearnAsync(epoch);
        Post(new Mail.Learned());
    }

    /// <summary>Reports what the proposer has done since the last report.</summary>
    private void Count()
    {
        var counts = ProposerCounts.Of(_proposer.Statistics);
        _hosts.Telemetry.Proposed(_counted, counts);
        _counted = counts;
    }

    private void Remember(long bytes)
    {
        var change = bytes - _bytes;
        _bytes = bytes;
        _hosts.BytesChanged(change);
        if (change > 0 && !IsInUse)
        {
            _hosts.NewcomerGrew(bytes);
        }
    }

    private void Fail(Exception exception)
    {
        List<Mail> left;
        lock (_gate)
        {
            _retired = true;
            left = [.. _reading, .. _mail];
        }

        _timer.Close();
        Remember(bytes: 0);
        Admission.Leave(_seat, recordBytes: null);
        _calls.Fail(exception, left);
    }
}
