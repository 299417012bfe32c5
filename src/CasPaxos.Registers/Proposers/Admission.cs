using System.Diagnostics.CodeAnalysis;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Proposers;

/// <summary>Learns that an attempt which has waited in an <see cref="Admission"/> may begin.</summary>
internal interface IAdmissionTarget
{
    void Admitted();
}

/// <summary>
/// Admits attempts, once for all slots (rule 24). It admits as many at a time as can end soon, and as fit into the
/// memory. The others wait in the <see cref="Backlog"/>. While too few slots answer to form a quorum, no attempt
/// begins, except for an occasional one that tests the slots.
/// </summary>
internal sealed class Admission
{
    private readonly Lock _gate = new();
    private readonly Backlog _backlog;
    private readonly RegisterClientOptions _options;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private readonly AttemptLimit _limit;
    private readonly RegisterTelemetry _telemetry;
    private volatile Members _members;
    private int _inside;
    private long _insideBytes;
    private long _unknownBytes; // The expected size of a record that no proposer here remembers.
    private long _probedAt;
    private bool _ticking;

    /// <summary>Makes the admission for the registers that share these slots.</summary>
    /// <param name="configuration">Tells which slots must answer for an attempt to succeed.</param>
    /// <param name="slots">Its slots by their numbers; null for a number that no slot has.</param>
    /// <param name="options">The limit of attempts, and how often to test slots that do not answer.</param>
    /// <param name="time">The clock.</param>
    public Admission(
        Configuration configuration,
        IReadOnlyList<SlotAvailability?> slots,
        RegisterClientOptions options,
        TimeProvider time)
    {
        (_options, _time) = (options, time);
        _telemetry = RegisterTelemetry.Of(options.HostEnvironment);
        _limit = new AttemptLimit(options.AttemptsMax, time, NeedsColdSlots);
        _backlog = new Backlog(time);
        _unknownBytes = 4 * options.Memory.UnknownRecordBytes;
        _timer = time.CreateDetachedTimer(
            static admission => ((Admission)admission!).Reconsider(),
            this,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan);
        Use(configuration, slots);
    }

    /// <summary>Uses a newer configuration.</summary>
    [MemberNotNull(nameof(_members))]
    public void Use(Configuration configuration, IReadOnlyList<SlotAvailability?> slots)
    {
        _members =
            new Members(configuration, [.. slots.Select((one, slot) => configuration.All.Contains(slot) ? one : null)]);
        foreach (var slot in _members.Slots.OfType<SlotAvailability>())
        {
            slot.CameBack = Reconsider;
        }
    }

    /// <summary>The recent average duration of attempts.</summary>
    public TimeSpan AttemptDuration
    {
        get
        {
            lock (_gate)
            {
                return _limit.Mean;
            }
        }
    }

    /// <summary>The attempts that wait, those in flight, and the bytes of the latter.</summary>
    public (int Waiting, int Inside, long Bytes) Load
    {
        get
        {
            lock (_gate)
            {
                return (_backlog.Count, _inside, _insideBytes);
            }
        }
    }

    /// <summary>Asks for the admission of a proposer's attempt.</summary>
    /// <param name="seat">The proposer.</param>
    /// <param name="again">True if an attempt for the same operations has failed.</param>
    /// <param name="recordBytes">The size of the register's value; null if it is not known.</param>
    /// <param name="changeBytes">The size of the value that the attempt brings.</param>
    /// <param name="demand">What the attempt is for.</param>
    /// <returns>True if it is admitted now. Otherwise <see cref="IAdmissionTarget.Admitted"/> follows.</returns>
    public bool Enter(Seat seat, bool again, int? recordBytes, int changeBytes, Demand demand = default)
    {
        lock (_gate)
        {
            (seat.IsUnknown, seat.Bytes) = (recordBytes is null, Math.Max(recordBytes ?? 0, changeBytes));
            seat.Work = demand.Work == Work.Activation && seat.IsSystem ? Work.Other : demand.Work;
            seat.Timeout = demand.Timeout;
            seat.FirstWriteAt ??= seat.Work == Work.Write ? _time.GetTimestamp() : null;
            if (LetsIn())
            {
                LetIn(seat);
                return true;
            }

            _backlog.Add(seat, again);
            _telemetry.AttemptsWaiting(1, _options.Hop);
            StartTicking();
            return false;
        }
    }

    /// <summary>True if the attempt is still admitted. The proposer may have left after it was told.</summary>
    public bool IsInside(Seat seat)
    {
        lock (_gate)
        {
            return seat.IsInside;
        }
    }

    /// <summary>Ends an admission, or the wait for one.</summary>
    /// <param name="seat">The proposer.</param>
    /// <param name="recordBytes">The size of the register's value; null if it is still not known.</param>
    public void Leave(Seat seat, int? recordBytes)
    {
        lock (_gate)
        {
            if (seat.Node is not null)
            {
                _backlog.Remove(seat);
                seat.HasGivenUp = true;
                _telemetry.AttemptsWaiting(-1, _options.Hop);
            }
            else if (seat.IsInside)
            {
                seat.IsInside = false;
                _insideBytes -= seat.Bytes;
                if (seat.IsUnknown && recordBytes is { } found)
                {
                    // Rises at once, and falls slowly.
                    _unknownBytes = Math.Max(
                        Math.Max(found, _options.Memory.UnknownRecordBytes), _unknownBytes - (_unknownBytes / 8));
                }

                _backlog.Ended(seat);
                _limit.Ended(seat.AdmittedAt!.Value, _inside--);
                Invariant.Holds(_inside >= 0 && _insideBytes >= 0, "an attempt gives back only what it has got");
                LetInWaiting();
            }
        }
    }

    /// <summary>
    /// How long before its deadline an operation should begin: several times the recent average duration of attempts,
    /// but at most half of the operation's time.
    /// </summary>
    public TimeSpan Reserve(TimeSpan longest)
    {
        lock (_gate)
        {
            var wanted = 4 * _limit.Mean;
            return wanted < longest / 2 ? wanted : longest / 2;
        }
    }

    /// <summary>Why attempts wait, as human-readable text.</summary>
    public string Reason()
    {
        if (!IsInReach())
        {
            return $"No quorum can be reached. {Problems()}";
        }

        lock (_gate)
        {
            return $"Too many operations at once: {_backlog.Count} registers wait, and {_inside} are " +
                "being changed or read. Send fewer operations at once, or set a longer timeout.";
        }
    }

    /// <summary>The problems of the slots; empty if there are none.</summary>
    public string Problems() => string.Join("; ", _members.Slots.Select(slot => slot?.Problem).OfType<string>());

    /// <summary>True if one of these slots answers.</summary>
    public bool AnyIsWell(SlotSet slots) =>
        _members.Slots.Where((_, slot) => slots.Contains(slot)).Any(static slot => slot?.IsWell != false);

    /// <summary>Returns for how long no quorum has voted for any attempt.</summary>
    /// <param name="forWrites">True to count only the votes for prepares and accepts.</param>
    /// <param name="since">The timestamp from which the time counts at most.</param>
    public TimeSpan Silence(bool forWrites, long since)
    {
        var (configuration, slots) = _members;
        var voters = default(SlotSet);
        foreach (var (slot, votedAt) in slots.Select(slot => slot?.VotedAt(forWrites) ?? 0).Index()
            .Where(vote => vote.Item > since).OrderByDescending(static vote => vote.Item))
        {
            voters = voters.With(slot);
            if (configuration.IsReadQuorum(voters))
            {
                return _time.GetElapsedTime(votedAt);
            }
        }

        return _time.GetElapsedTime(since);
    }

    /// <summary>
    /// Returns how long a provider waits for a quorum that answers nothing. Cold stores may need up to 8 s for a batch,
    /// so they get longer as long as they have not failed. Locked tables are no outage, so they get all the time.
    /// </summary>
    public TimeSpan FindSilenceMax() => WaitsForLocks() ? Deadline.BusyMax
        : NeedsColdSlots() && HasQuorumOf(static slot => slot.IsWell) ? 2 * Deadline.SilenceMax
        : Deadline.SilenceMax;

    /// <summary>True if the slots that answer are a quorum.</summary>
    public bool IsInReach() => HasQuorumOf(static slot => slot is { IsWell: true, IsOverdue: false });

    private bool HasQuorumOf(Func<SlotAvailability, bool> counts)
    {
        var (configuration, slots) = _members;
        var counted = default(SlotSet);
        foreach (var i in configuration.All)
        {
            counted = slots[i] is { } slot && counts(slot) ? counted.With(i) : counted;
        }

        return configuration.IsReadQuorum(counted);
    }

    private bool WaitsForLocks() => _members.Slots.Any(static slot => slot?.Disk?.IsLocked == true)
        && HasQuorumOf(static slot => slot.IsWell || slot.Disk?.IsLocked == true);

    private bool NeedsColdSlots() => _members.Slots.Any(static slot => slot is { IsWell: true, Disk.IsCold: true })
        && !HasQuorumOf(static slot => slot is { IsWell: true, Disk: null or { IsCold: false } });

    private bool LetsIn()
    {
        if (_inside >= _limit.Current || _insideBytes >= _options.Memory.AttemptBytes)
        {
            return false;
        }

        if (IsInReach())
        {
            return true;
        }

        // An admitted attempt also sends requests to the slots that answer. So admit one only as often as it may help.
        var now = _time.GetTimestamp();
        if (_time.GetElapsedTime(_probedAt, now) < _options.ReprobeBase
            || !_members.Slots.Any(slot => slot is { IsWell: false, MayBeAsked: true }))
        {
            return false;
        }

        _probedAt = now;
        return true;
    }

    private void LetIn(Seat seat)
    {
        (seat.IsInside, seat.HasGivenUp) = (true, false);
        seat.AdmittedAt = _time.GetTimestamp();
        if (seat.Work == Work.Activation)
        {
            (seat.ActivatedAt, seat.FirstWriteAt) = (seat.AdmittedAt, null);
        }

        seat.Bytes = seat.IsUnknown ? Math.Max(seat.Bytes, _unknownBytes) : seat.Bytes;
        _insideBytes += seat.Bytes;
        _inside++;
    }

    private void LetInWaiting()
    {
        while (_backlog.Count > 0 && LetsIn())
        {
            var seat = _backlog.TakeNext(Reserve(Deadline.BusyMax));
            _telemetry.AttemptsWaiting(-1, _options.Hop);
            LetIn(seat);
            seat.Target.Admitted();
        }
    }

    /// <summary>
    /// While no quorum can be reached, no attempt ends and admits the next one. A timer does it instead.
    /// </summary>
    private void StartTicking()
    {
        if (!_ticking)
        {
            _ticking = true;
            _timer.Change(_options.ReprobeBase, Timeout.InfiniteTimeSpan);
        }
    }

    private void Reconsider()
    {
        lock (_gate)
        {
            _ticking = false;
            LetInWaiting();
            if (_backlog.Count > 0)
            {
                StartTicking();
            }
        }
    }

    private sealed record Members(Configuration Configuration, IReadOnlyList<SlotAvailability?> Slots);

    /// <summary>The admission state of one proposer. Only the admission changes it.</summary>
    internal sealed class Seat(IAdmissionTarget target, RegisterKey key)
    {
        public IAdmissionTarget Target { get; } = target;

        public bool IsSession { get; } = SessionKeys.Contains(key);

        /// <summary>True for the cluster's own registers, and for the parts of large values and logs.</summary>
        public bool IsSystem => SystemKeys.Contains(key);

        public bool HasGivenUp { get; set; }

        public LinkedListNode<Seat>? Node { get; set; }

        public bool IsInside { get; set; }

        public Work Work { get; set; }

        /// <summary>See <see cref="Demand.Timeout"/>.</summary>
        public TimeSpan? Timeout { get; set; }

        /// <summary>When it has begun to wait.</summary>
        public long Since { get; set; }

        /// <summary>When it was last admitted; null if never.</summary>
        public long? AdmittedAt { get; set; }

        /// <summary>When it was last admitted for an activation; null if never.</summary>
        public long? ActivatedAt { get; set; }

        /// <summary>When it has first asked to write since then; null if not yet.</summary>
        public long? FirstWriteAt { get; set; }

        public bool IsUnknown { get; set; }

        public long Bytes { get; set; }
    }
}
