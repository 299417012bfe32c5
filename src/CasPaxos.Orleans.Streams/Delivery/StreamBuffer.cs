namespace CasPaxos.Orleans.Streaming;

/// <summary>The entries of one stream that are in memory, and the cursors of its consumers.</summary>
internal sealed class StreamBuffer(StreamId id, long floor)
{
    /// <summary>
    /// The last delivered entry stays if it is small. A reactivated consumer resumes from its token, which then needs
    /// no read of the log.
    /// </summary>
    private const int LastBytesMax = 4096;

    private readonly List<QueueEntry> _entries = [];
    private bool _keepsLast;

    public StreamId Id => id;

    public List<StreamCursor> Cursors { get; } = [];

    /// <summary>All entries of the stream that were read, from this index on, are in memory.</summary>
    public long Floor { get; private set; } = floor;

    /// <summary>The size of the entries in memory, without the last delivered one.</summary>
    public long Bytes { get; private set; }

    /// <summary>The oldest entry that a consumer still needs, and since when it has been the oldest.</summary>
    public (long Index, long Since) Waiting { get; set; } = (-1, 0);

    /// <summary>The oldest entry that no sweep has found delivered yet; null if there is none.</summary>
    public QueueEntry? Oldest => _entries.ElementAtOrDefault(_keepsLast ? 1 : 0);

    public void Add(QueueEntry entry)
    {
        _entries.Add(entry);
        Bytes += entry.Record.Length;
    }

    /// <summary>Returns the first entry from an index on; null if there is none in memory.</summary>
    public QueueEntry? Find(long from) => PlaceOf(from) is var place && place < _entries.Count ? _entries[place] : null;

    /// <summary>Drops the entries below an index. Cursors that need them later read them from the log.</summary>
    public void Drop(long before)
    {
        var (count, counted) = (PlaceOf(before), _keepsLast ? 1 : 0);
        if (count <= counted && Cursors.Count > 0)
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
