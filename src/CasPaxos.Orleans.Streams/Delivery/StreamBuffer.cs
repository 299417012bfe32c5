namespace CasPaxos.Orleans.Streaming;

/// <summary>The entries of one stream that are in memory, and the cursors of its consumers.</summary>
internal sealed class StreamBuffer(StreamId id, long floor)
{
    /// <summary>
    /// The last delivered entry stays if it is small. A reactivated consumer resumes from its token, which then needs
    /// no read of the log.
    /// </summary>
    private const int LastBytesMax = 4096;

    private const int SpillBytes = 64 * 1024;

    /// <summary>Stands for all subscriptions but the known ones.</summary>
    private static readonly Guid Unknown = Guid.AllBitsSet;

    private readonly List<QueueEntry> _entries = [];

    /// <summary>
    /// The oldest index that each subscription without a cursor still needs. The empty id stands for all of them.
    /// </summary>
    private readonly Dictionary<Guid, long> _debts = [];

    /// <summary>The sizes of undelivered entries that are not in memory, each with the index after them.</summary>
    private readonly List<(long End, long Bytes)> _spilled = [];
    private HashSet<Guid>? _known;
    private long _spilledBytes;
    private bool _keepsLast;

    public StreamId Id => id;

    public List<StreamCursor> Cursors { get; } = [];

    /// <summary>All entries of the stream that were read, from this index on, are in memory.</summary>
    public long Floor { get; private set; } = floor;

    /// <summary>The size of the entries in memory, without the last delivered one.</summary>
    public long Bytes { get; private set; }

    /// <summary>The size of the undelivered entries that were read. It may be too high by one cache.</summary>
    public long Backlog => Bytes + _spilledBytes;

    /// <summary>The oldest entry that a consumer needs, and the time and the queue's bytes when it became so.</summary>
    public (long Index, long Since, long ReadBytes) Waiting { get; set; } = (long.MinValue, 0, 0);

    /// <summary>When the agent last got a subscriber without having looked for it.</summary>
    public long? ToldAt { get; set; }

    public bool HasDebts => _debts.Count > 0;

    /// <summary>True if the agent was shown this stream after the last debt arose.</summary>
    public bool WasShown { get; set; }

    /// <summary>Keeps the entries from an index on, until the agent has looked for the subscribers again.</summary>
    public void Owe(Guid subscription, long index)
    {
        _debts[subscription] = Math.Min(index, _debts.GetValueOrDefault(subscription, index));
        WasShown = false;
    }

    /// <summary>Keeps the entries from an index on for the subscriptions that have no cursor now.</summary>
    public void OweToUnknown(long index)
    {
        if (Floor > index || Find(index) is not null)
        {
            _known = [.. Cursors.Where(static cursor => !cursor.HasLeft).Select(static cursor => cursor.Subscription)];
            Owe(Unknown, index);
        }
    }

    /// <summary>Returns the oldest index that is owed to a subscription, or with null to any.</summary>
    public long DebtOf(Guid? subscription) => _debts
        .Where(debt => subscription is null || debt.Key == subscription || debt.Key == Guid.Empty
            || (debt.Key == Unknown && !_known!.Contains(subscription.Value)))
        .Min(static debt => (long?)debt.Value) ?? long.MaxValue;

    /// <summary>Takes over what an earlier agent has left undelivered.</summary>
    public void Resume(StreamLag lag)
    {
        Owe(Guid.Empty, lag.Index);
        CountSpilled(Floor, lag.Bytes);
    }

    /// <summary>Forgets everything but the cursors.</summary>
    public void Clear(long next)
    {
        _entries.Clear();
        _debts.Clear();
        _spilled.Clear();
        (Floor, Bytes, _spilledBytes, _keepsLast) = (next, 0, 0, false);
    }

    /// <summary>Drops the delivered entries. Returns the oldest index that is still needed; null if none is.</summary>
    /// <param name="isComplete">See <see cref="QueueCache.Sweep"/>.</param>
    public long? Sweep(bool isComplete)
    {
        // The agent drops either single cursors, whose subscriptions have ended or have new ones, or the whole stream.
        // A cursor that has left may outlive both, and so may the pin of a lookup.
        if (isComplete && HasDebts
            && !Cursors.Exists(static cursor => cursor.IsPin && !cursor.Cache.IsRegistered(cursor.Stream.Id))
            && (WasShown || Cursors.Exists(static cursor => !cursor.HasLeft)))
        {
            _debts.Clear();
        }

        var pending = Cursors.Count == 0 && !isComplete
            ? _entries.ElementAtOrDefault(_keepsLast ? 1 : 0)?.Index
            : Cursors.Min(static cursor => cursor.Pending);
        var before = Math.Min(pending ?? long.MaxValue, HasDebts ? DebtOf(null) : long.MaxValue);
        for (; _spilled is [var (end, bytes), ..] && end <= before; _spilled.RemoveAt(0))
        {
            _spilledBytes -= bytes;
        }

        Drop(before);
        return before == long.MaxValue ? null : before;
    }

    /// <summary>Drops all entries, although they are undelivered.</summary>
    public void Spill()
    {
        var bytes = Bytes;
        Drop(long.MaxValue);
        CountSpilled(_entries.Count > 0 ? _entries[^1].Index + 1 : Floor, bytes);
    }

    public void Add(QueueEntry entry)
    {
        _entries.Add(entry);
        Bytes += entry.Record.Length;
    }

    /// <summary>Returns the first entry from an index on; null if there is none in memory.</summary>
    public QueueEntry? Find(long from) => PlaceOf(from) is var place && place < _entries.Count ? _entries[place] : null;

    /// <summary>Drops the entries below an index. Cursors that need them later read them from the log.</summary>
    private void Drop(long before)
    {
        var (count, counted) = (PlaceOf(before), _keepsLast ? 1 : 0);
        if (count < counted || (count == counted && Cursors.Count > 0))
        {
            return;
        }

        for (var place = counted; place < count; place++)
        {
            Bytes -= _entries[place].Record.Length;
        }

        _keepsLast = count > 0 && Cursors.Count > 0 && _entries[count - 1].Record.Length <= LastBytesMax;
        count -= _keepsLast ? 1 : 0;
        if (count > 0)
        {
            Floor = _entries[count - 1].Index + 1;
            _entries.RemoveRange(0, count);
        }
    }

    private void CountSpilled(long end, long bytes)
    {
        _spilledBytes += bytes;
        if (bytes > 0 && _spilled is [.., { Bytes: < SpillBytes } last])
        {
            _spilled[^1] = (end, last.Bytes + bytes);
        }
        else if (bytes > 0)
        {
            _spilled.Add((end, bytes));
        }
    }

    private int PlaceOf(long index)
    {
        var (low, high) = (0, _entries.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = _entries[middle].Index < index ? (middle + 1, high) : (low, middle);
        }

        return low;
    }
}
