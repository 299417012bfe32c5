using Seat = CasPaxos.Registers.Proposers.Admission.Seat;

namespace CasPaxos.Registers.Proposers;

/// <summary>What an operation means to its application. It decides who is shed in an overload.</summary>
internal enum Work
{
    Other,

    /// <summary>
    /// A provider's first step for a grain: the read of its state, or its entry in a directory. Nothing is lost if it
    /// is refused.
    /// </summary>
    Activation,

    /// <summary>A write of an active grain. If it fails, all work for its call was in vain.</summary>
    Write,
}

/// <summary>What the backlog knows of an operation.</summary>
/// <param name="Work">What it is for.</param>
/// <param name="Timeout">Its fixed limit, which is never negative; null for a provider's default.</param>
internal readonly record struct Demand(Work Work, TimeSpan? Timeout)
{
    public static Demand Of(Operation operation, TimeSpan? timeout) => new(
        operation.IsActivation ? Work.Activation
            : operation.IsSoleWriter && !operation.Change.IsRead ? Work.Write
            : Work.Other,
        timeout is { } limit ? Deadline.Longest(limit) : null);
}

/// <summary>
/// The attempts that wait for an <see cref="Admission"/>, and their order (rule 24). A few have priority, and the rest
/// are served in the order of arrival. Only in an overload do the newest activations go first (adaptive LIFO), so that
/// the replicas work for callers who still wait.
/// </summary>
/// <remarks>
/// It refuses nothing, because a slow spell looks like an overload until it ends. What gets no turn is shed by its
/// <see cref="Deadline"/>. Not safe for concurrent use.
/// </remarks>
internal sealed class Backlog(TimeProvider time)
{
    /// <summary>
    /// A longer backlog of activations is an overload. A shorter limit would fail calls that the order of arrival
    /// answers within 15 s. A short timeout shortens this and the next two times in proportion.
    /// </summary>
    public static readonly TimeSpan BacklogMax = TimeSpan.FromSeconds(19);

    /// <summary>The rate of service is an average over about this time. A shorter wait says too little.</summary>
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(6);

    /// <summary>Then the oldest activations are about to be shed, even if the backlog has become short.</summary>
    private static readonly TimeSpan SheddingAfter = TimeSpan.FromSeconds(24);

    /// <summary>
    /// For so long after the first one, a new grain's writes probably belong to the call that woke it. The time does
    /// not count from the activation, because the call may wait for other grains before it writes.
    /// </summary>
    private static readonly TimeSpan NewGrainFor = TimeSpan.FromSeconds(8);

    /// <summary>
    /// Each class from <see cref="Priority.Activation"/> on owns one of so many turns, so a few calls never wait behind
    /// a flood of another class. A larger share would let busy writers starve the activations.
    /// </summary>
    private const int TurnsPerCycle = 8;

    private readonly LinkedList<Seat>[] _queues = Array.ConvertAll(
        Enum.GetValues<Priority>(), static _ => new LinkedList<Seat>());

    /// <summary>
    /// In an overload, each activation that ends lets the next one to come go first. That is often the next grain of
    /// the same call, whose first step would be wasted if newer calls passed it.
    /// </summary>
    private readonly Queue<LinkedListNode<Seat>> _successors = new();
    private int _successorsDue;
    private bool _isOverloaded;
    private (double Count, long At) _served; // Activations, each counted less the longer ago it was served.
    private int _turn;

    private enum Priority
    {
        /// <summary>A late heartbeat costs a process all its locks.</summary>
        Session,

        /// <summary>Its operations may be in doubt.</summary>
        Retry,

        /// <summary>It completes a call whose activation was served.</summary>
        WriteOfNewGrain,

        Activation,
        Write,

        /// <summary>
        /// A register that is in use or is the cluster's own, or a caller who has waited in vain before. Behind many
        /// reads of cold registers, one who repeats short tries would never get a turn.
        /// </summary>
        InUse,

        Other,
    }

    public int Count { get; private set; }

    private LinkedList<Seat> this[Priority priority] => _queues[(int)priority];

    public void Add(Seat seat, bool again)
    {
        var priority = PriorityOf(seat, again);
        (seat.Since, seat.Node) = (time.GetTimestamp(), this[priority].AddLast(seat));
        Count++;
        if (priority == Priority.Activation && _successorsDue > 0)
        {
            _successorsDue--;
            _successors.Enqueue(seat.Node);
        }
    }

    /// <summary>Records the end of an admitted attempt.</summary>
    public void Ended(Seat seat) =>
        _successorsDue = _isOverloaded && Count > 0 ? _successorsDue + (seat.Work == Work.Activation ? 1 : 0) : 0;

    /// <summary>Removes the attempt whose turn it is. One must be waiting.</summary>
    /// <param name="reserve">The <see cref="Admission.Reserve"/> of an operation with a provider's default.</param>
    public Seat TakeNext(TimeSpan reserve)
    {
        var priority = TakeTurn(reserve);
        var seat = (priority == Priority.Activation ? NextActivation() : this[priority].First!).Value;
        Remove(seat);
        return seat;
    }

    public void Remove(Seat seat)
    {
        seat.Node!.List!.Remove(seat.Node);
        seat.Node = null;
        Count--;
    }

    private Priority PriorityOf(Seat seat, bool again) => seat switch
    {
        { IsSession: true } => Priority.Session,
        _ when again => Priority.Retry,
        { Work: Work.Activation } and ({ Timeout: null } or { HasGivenUp: false }) => Priority.Activation,
        { Work: Work.Write, ActivatedAt: { } activated, FirstWriteAt: { } first }
            when time.GetElapsedTime(activated) < Deadline.BusyMax && time.GetElapsedTime(first) < NewGrainFor =>
            Priority.WriteOfNewGrain,
        { Work: Work.Write } => Priority.Write,
        { IsUnknown: false } or { HasGivenUp: true } or { IsSystem: true } => Priority.InUse,
        _ => Priority.Other,
    };

    private Priority TakeTurn(TimeSpan reserve)
    {
        if (this[Priority.Session].Count + this[Priority.Retry].Count > 0)
        {
            return this[Priority.Session].Count > 0 ? Priority.Session : Priority.Retry;
        }

        _turn = (_turn + 1) % TurnsPerCycle;
        var owner = Priority.Activation + _turn;
        return owner <= Priority.Other && this[owner].First is { } first && !IsBusyWriter(first.Value) ? owner
            : _turn % 4 != 0 && this[Priority.Write].First is { } write && IsDue(write.Value) ? Priority.Write
            : this[Priority.WriteOfNewGrain].Count > 0 ? Priority.WriteOfNewGrain
            : FindOldest(ageMax: Deadline.BusyMax - (1.5 * reserve));
    }

    /// <summary>
    /// True for a grain that would pass the same activation again. Quick answers make it write more, which can turn a
    /// backlog into an overload. So it does that only when activations are shed anyway.
    /// </summary>
    private bool IsBusyWriter(Seat seat) => seat.Work == Work.Write
        && seat.AdmittedAt >= this[Priority.Activation].First?.Value.Since && !Spans(SheddingAfter);

    /// <summary>
    /// With a short timeout, a write in line with the activations would be shed with them. It may need half of its time
    /// in reserve, so it passes them before that, in three turns of four.
    /// </summary>
    private bool IsDue(Seat write) => time.GetElapsedTime(write.Since) >= write.Timeout / 3;

    /// <summary>True if activations keep coming: the newest one came so long after the oldest.</summary>
    private bool Spans(TimeSpan span) => this[Priority.Activation] is { First.Value: var first, Last.Value: var last }
        && time.GetElapsedTime(first.Since, last.Since) >= Scale(span, first);

    private static TimeSpan Scale(TimeSpan span, Seat seat) =>
        span * Math.Min(1, seat.Timeout / Deadline.BusyMax ?? 1);

    /// <summary>In an overload, activations grow no older here, or other work would be shed with them.</summary>
    /// <param name="ageMax">Two attempts less than a write may wait, so that its turn comes in time.</param>
    private Priority FindOldest(TimeSpan ageMax)
    {
        var (oldest, longest, now) = (Priority.Other, TimeSpan.MinValue, time.GetTimestamp());
        for (var priority = Priority.Activation; priority <= Priority.Other; priority++)
        {
            if (this[priority].First?.Value is { } first)
            {
                var waited = time.GetElapsedTime(first.Since, now);
                var most = TimeSpans.Min(ageMax, Scale(BacklogMax, first));
                waited = priority == Priority.Activation ? TimeSpans.Min(waited, most) : waited;
                (oldest, longest) = waited > longest ? (priority, waited) : (oldest, longest);
            }
        }

        return oldest;
    }

    /// <summary>Only the recent rate counts, so that the oldest go first again as soon as a slow spell ends.</summary>
    private LinkedListNode<Seat> NextActivation()
    {
        var (activations, now) = (this[Priority.Activation], time.GetTimestamp());
        var oldest = activations.First!;
        var window = Scale(Window, oldest.Value) + TimeSpan.FromTicks(1); // A timeout may be zero.
        _served = (1 + (_served.Count * Math.Exp(-(time.GetElapsedTime(_served.At, now) / window))), now);
        var backlog = window * activations.Count / _served.Count;
        _isOverloaded = Spans(SheddingAfter) || (Spans(Window) && backlog >= Scale(BacklogMax, oldest.Value));
        while (_successors.TryDequeue(out var successor))
        {
            if (_isOverloaded && successor.List is not null)
            {
                return successor;
            }
        }

        return _isOverloaded ? activations.Last! : oldest;
    }
}
