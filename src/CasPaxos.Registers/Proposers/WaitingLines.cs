using Place = CasPaxos.Registers.Proposers.Admission.Place;

namespace CasPaxos.Registers.Proposers;

/// <summary>What an operation means to its application. It decides who gives way under an overload.</summary>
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

/// <summary>
/// The attempts that wait for an <see cref="Admission"/>, and their order (rule 24). Sessions go first, and then
/// attempts whose operations may be in doubt. The others are served in order until the queue stands. In an overload
/// that lasts, the newest go first (adaptive LIFO): as many are answered, but at once, also when the load has fallen.
/// </summary>
/// <remarks>Not safe for concurrent use.</remarks>
/// <param name="time">The clock.</param>
/// <param name="isCold">Returns true if each attempt may need a read of a disk.</param>
internal sealed class WaitingLines(TimeProvider time, Func<bool> isCold)
{
    /// <summary>
    /// An activation that has waited so long gives way to later ones. A call that activates three grains, one after the
    /// other, is then still answered within Orleans' 30 s.
    /// </summary>
    public static readonly TimeSpan LateAfter = TimeSpan.FromSeconds(8);

    /// <summary>The queue stands while the first in the ordinary line has waited so long.</summary>
    public static readonly TimeSpan StandsAfter = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Late activations get all turns until a new one has waited so long, and then every second turn. So they are
    /// served beside busy callers, and a light load stays fast beside them.
    /// </summary>
    private static readonly TimeSpan DelayByLateMax = TimeSpan.FromSeconds(1);

    /// <summary>After so many writes, another attempt gets a turn. Busy grains must not shut out all others.</summary>
    private const int WritesInARowMax = 3;

    private readonly LinkedList<Place> _sessions = new();
    private readonly LinkedList<Place> _again = new();
    private readonly LinkedList<Place> _writes = new();
    private readonly LinkedList<Place> _ordinary = new();

    /// <summary>
    /// On cold disks, these take turns with the ordinary ones: registers that are in use, and those that have waited in
    /// vain. Behind a long line of cold reads, a caller who repeats short tries would never get a turn. No activation
    /// is among them, because this line never gives way, and so it would grow in an overload.
    /// </summary>
    private readonly LinkedList<Place> _preferred = new();

    /// <summary>Activations that have given way. In an overload, they get only the turns that nobody wants.</summary>
    private readonly LinkedList<Place> _late = new();

    private readonly OverloadRule _overload = new();
    private readonly long _began = time.GetTimestamp();

    /// <summary>The first of those that have joined the ordinary line since its last turns in an overload.</summary>
    private LinkedListNode<Place>? _newest;
    private bool _hasServedNewest;
    private bool _stands;
    private bool _wasPreferred;
    private bool _wasLate;
    private int _writesInARow;

    public int Count =>
        _sessions.Count + _again.Count + _writes.Count + _ordinary.Count + _preferred.Count + _late.Count;

    public static Work WorkOf(Operation operation, bool isPatient) =>
        operation.IsActivation ? (isPatient ? Work.Activation : Work.Other)
        : operation.IsSoleWriter && !operation.Change.IsRead ? Work.Write
        : Work.Other;

    public void Add(Place place, bool again)
    {
        Review();
        var line = place.IsSession ? _sessions
            : again ? _again
            : place.Work == Work.Write ? _writes
            : place.Work == Work.Activation ? _ordinary
            : (!place.IsUnknown || place.HasGivenUp || place.IsSystem) && isCold() ? _preferred
            : _ordinary;
        (place.Since, place.Node) = (time.GetTimestamp(), line.AddLast(place));
        if (line == _ordinary && _hasServedNewest)
        {
            (_newest, _hasServedNewest) = (place.Node, false);
        }
    }

    /// <summary>Removes the attempt whose turn it is. One must be waiting.</summary>
    public Place TakeNext()
    {
        Review();
        var line = _sessions.Count > 0 ? _sessions : _again.Count > 0 ? _again : TakeTurn();
        var isNewestFirst = _overload.IsOverloaded && line == _ordinary && line.First!.Value.Work == Work.Activation;
        var place = (isNewestFirst ? NextOfNewest() : line.First!).Value;
        Unlink(place);
        if (line == _ordinary || line == _late)
        {
            _overload.OnServed();
            _wasLate = line == _late;
        }

        return place;
    }

    /// <summary>Removes a waiting attempt that gives up.</summary>
    /// <param name="place">The proposer.</param>
    /// <param name="waitMax">How long an activation may wait. If it leaves clearly earlier, it was cancelled.</param>
    public void Remove(Place place, TimeSpan waitMax)
    {
        if (Unlink(place) == _late && time.GetElapsedTime(place.Since) >= waitMax - StandsAfter)
        {
            _overload.OnExpired();
        }
    }

    /// <summary>True for an activation that has given way in an overload which lasts.</summary>
    public bool IsHopeless(Place place)
    {
        Review();
        return place.Node?.List == _late && _overload.IsOverloaded;
    }

    /// <returns>The line in which the attempt has waited.</returns>
    private static LinkedList<Place> Unlink(Place place)
    {
        var line = place.Node!.List!;
        line.Remove(place.Node);
        place.Node = null;
        return line;
    }

    /// <summary>Lets late activations give way, and finds out whether the queue stands.</summary>
    private void Review()
    {
        var now = time.GetTimestamp();
        while (_ordinary.First is { Value.Work: Work.Activation } first
            && time.GetElapsedTime(first.Value.Since, now) >= LateAfter)
        {
            _ordinary.Remove(first);
            _late.AddLast(first);
        }

        _stands = _ordinary.First is { } oldest && time.GetElapsedTime(oldest.Value.Since, now) >= StandsAfter;
        _overload.Review(time.GetElapsedTime(_began, now), _stands, _late.Count > 0, _ordinary.Count + _late.Count);
    }

    /// <summary>
    /// Those that have come since the last turns are served in their order. Turns come in batches, and a call that was
    /// in one asks for its next grain right after it. So the very newest would always be the first step of a call.
    /// </summary>
    private LinkedListNode<Place> NextOfNewest()
    {
        var node = _newest?.List == _ordinary ? _newest : _ordinary.Last!;
        (_newest, _hasServedNewest) = (node.Next, true);
        return node;
    }

    private LinkedList<Place> TakeTurn()
    {
        var rest = _late.Count > 0 && HasRoomForLate() ? _late : _ordinary;
        var others = _preferred.Count > 0 && (!_wasPreferred || rest.Count == 0) ? _preferred : rest;
        if (_writes.First is { } write && (others.First is not { } other || Precedes(write.Value, other.Value)))
        {
            _writesInARow = Math.Min(_writesInARow + 1, WritesInARowMax);
            return _writes;
        }

        (_writesInARow, _wasPreferred) = (0, others == _preferred);
        return others;
    }

    private bool HasRoomForLate() => _ordinary.First is not { } first
        || (!_overload.IsOverloaded && (!_wasLate || time.GetElapsedTime(first.Value.Since) < DelayByLateMax));

    private bool Precedes(Place write, Place other) =>
        _stands || _late.Count > 0 || isCold() ? _writesInARow < WritesInARowMax : write.Since <= other.Since;
}
