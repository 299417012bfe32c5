namespace CasPaxos.Orleans.EventSourcing;

/// <summary>What a state in memory was made from, and how much of that is checked. A clear begins a new one.</summary>
internal sealed class Provenance
{
    private const int HoldsMax = 100;

    private readonly List<TrimHold> _holds = [];

    /// <summary>They last as long as the state.</summary>
    public IReadOnlyList<TrimHold> Holds => _holds;

    /// <summary>
    /// The kinds of its events that had not shown an effect yet. Any journal may still show one. Each has one of its
    /// events, until that was tried on a new state.
    /// </summary>
    public Dictionary<EventKind, object?> UnprovenKinds { get; } = [];

    /// <summary>The latest event whose kinds were all proven.</summary>
    public object? LastApplied { get; set; }

    /// <summary>Covers the entries that were read from the log, and not yet compared with this build's types.</summary>
    public (long From, long To) Unchecked { get; private set; }

    /// <summary>The index of the snapshot that was loaded or saved last; 0 for none.</summary>
    public long SnapshotIndex { get; set; }

    /// <summary>True once that snapshot was compared with this build's types, or if this state has made it.</summary>
    public bool IsSnapshotChecked { get; set; }

    /// <summary>True if the state began with a cache, until a replay has confirmed it.</summary>
    public bool IsFromCache { get; set; }

    /// <summary>True if that cache was only for this build. Then so are the next ones.</summary>
    public bool IsPrivate { get; init; }

    /// <summary>True if a cache is all that stands for trimmed events, as after a trim by the command line.</summary>
    public bool LacksLasting { get; set; }

    /// <summary>The events since the last snapshot, or since one was held back.</summary>
    public (long Events, long Bytes) Unsaved { get; set; }

    /// <summary>The bytes of events that make another snapshot worth its cost.</summary>
    public long BytesMin { get; set; }

    public void Count(int events, long bytes) => Unsaved = (Unsaved.Events + events, Unsaved.Bytes + bytes);

    public void Add(TrimHold hold)
    {
        if ((_holds.Count < HoldsMax || hold.Cause == HoldCause.ApplyThrows)
            && !_holds.Exists(one => one with { Failure = hold.Failure } == hold))
        {
            _holds.Add(hold);
        }
    }

    public void AddUnchecked(long index) =>
        Unchecked = (Unchecked.From < Unchecked.To ? Unchecked.From : index, index + 1);

    public void MarkChecked(long before) => Unchecked = (Math.Max(Unchecked.From, before), Unchecked.To);
}
