namespace CasPaxos.Restarts;

/// <summary>How a starting node and a live silo reach each other's stores.</summary>
internal enum Contact
{
    /// <summary>The silo has not answered, or the node cannot reach the silo's store.</summary>
    Unknown,

    /// <summary>The silo says that it cannot use the store of the node.</summary>
    Missed,

    /// <summary>Each of the two reaches the store of the other.</summary>
    Made,
}

/// <summary>What a starting node waits for.</summary>
internal enum ArrivalStep
{
    Peers,
    Copy,
    Done,
}

/// <summary>How far the store of a starting node has caught up.</summary>
/// <param name="IsWhole">True if it has all that it has missed, or if this cannot be known.</param>
/// <param name="Lacking">About how many registers it lacks; null if not known.</param>
/// <param name="Compared">How many it has compared with those of another node; null if it does not compare.</param>
internal readonly record struct CopyState(bool IsWhole, long? Lacking = null, long? Compared = null);

/// <summary>
/// Decides when a starting member is ready (rule K1). An orchestrator stops the next node as soon as this one is, so
/// the others must be able to count on it by then. It never waits for the readiness of another node, and so nodes that
/// start together cannot wait for each other.
/// </summary>
/// <typeparam name="TPeer">Names one process of a silo.</typeparam>
internal sealed class Arrival<TPeer>
    where TPeer : notnull
{
    /// <summary>Longer than two caches of names in a row, at Kubernetes' 30 s each, and a retry after them.</summary>
    private readonly TimeSpan _patience = TimeSpan.FromSeconds(90);

    private readonly Dictionary<TPeer, Contact> _contacts = [];
    private long _lackingMin = long.MaxValue;
    private long _comparedMax;
    private TimeSpan _progressAt;
    private bool _isDone;

    public Contact ContactWith(TPeer peer) => _contacts.GetValueOrDefault(peer);

    /// <summary>Takes the result of a question. Silence does not take a complaint back.</summary>
    public void Hear(TPeer peer, Contact contact)
    {
        if (contact != Contact.Unknown)
        {
            _contacts[peer] = contact;
        }
    }

    /// <summary>Once it has returned <see cref="ArrivalStep.Done"/>, it always does.</summary>
    /// <param name="age">The time since the silo has joined its cluster.</param>
    /// <param name="live">The other silos that are active now.</param>
    /// <param name="copy">The state of the own store.</param>
    public ArrivalStep Look(TimeSpan age, IReadOnlyCollection<TPeer> live, CopyState copy)
    {
        // Only a record counts as progress, so that a copy that fails and begins again cannot last forever.
        if (copy.Lacking is > 0 and var lacking && lacking < _lackingMin)
        {
            (_lackingMin, _progressAt) = (lacking, age);
        }

        if (copy.Compared is { } compared && compared > _comparedMax)
        {
            (_comparedMax, _progressAt) = (compared, age);
        }

        var made = live.Count(peer => ContactWith(peer) == Contact.Made);
        var missed = live.Count(peer => ContactWith(peer) == Contact.Missed);

        // If most peers miss this node, the fault is its own. Otherwise it is theirs, and may never be mended.
        var isOwnFault = missed > 1 && missed > made;
        var isReached = made == live.Count || (age >= _patience && !isOwnFault);
        var isCopied = copy.IsWhole || age - _progressAt >= _patience;
        _isDone |= isReached && isCopied;
        return _isDone ? ArrivalStep.Done : isReached ? ArrivalStep.Copy : ArrivalStep.Peers;
    }
}
