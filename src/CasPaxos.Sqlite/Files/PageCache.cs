namespace CasPaxos.Sqlite.Files;

/// <summary>
/// Checked pages of a database, for all connections of a cold store (rule D5). The system's cache treats all pages
/// alike, so values that are read once push out the trees that every lookup needs. Safe for concurrent use.
/// </summary>
/// <remarks>It evicts by the clock algorithm, with more rounds for the pages that lead to others.</remarks>
/// <param name="capacity">The greatest number of pages.</param>
internal sealed class PageCache(int capacity)
{
    private const int TreeRounds = 8;

    private readonly Lock _gate = new();
    private readonly Dictionary<long, Frame> _pages = [];
    private readonly List<Frame> _frames = [];
    private readonly int[] _changes = new int[1024]; // Counted by the page's number, modulo this length.
    private int _hand;

    /// <summary>Copies a page, if it is here.</summary>
    /// <param name="offset">Where the page lies in the file.</param>
    /// <param name="page">Gets the page.</param>
    /// <param name="ticket">For <see cref="Add"/>, after the file has been read.</param>
    public bool TryRead(long offset, Span<byte> page, out int ticket)
    {
        lock (_gate)
        {
            ticket = ChangesOf(offset);
            if (!_pages.TryGetValue(offset, out var frame))
            {
                return false;
            }

            frame.Bytes.CopyTo(page);
            frame.Rounds = RoundsOf(page);
            return true;
        }
    }

    /// <summary>Keeps a page that was read from the file, unless it may have changed since the ticket.</summary>
    public void Add(long offset, ReadOnlySpan<byte> page, int ticket)
    {
        lock (_gate)
        {
            if (ticket == ChangesOf(offset) && !_pages.ContainsKey(offset))
            {
                var frame = _pages[offset] = TakeFrame();
                (frame.Offset, frame.Rounds) = (offset, RoundsOf(page));
                page.CopyTo(frame.Bytes);
            }
        }
    }

    /// <summary>Call it after a page was written to the file.</summary>
    public void Replace(long offset, ReadOnlySpan<byte> page)
    {
        lock (_gate)
        {
            ChangesOf(offset)++;
            if (_pages.TryGetValue(offset, out var old))
            {
                page.CopyTo(old.Bytes);
            }
        }
    }

    /// <summary>Forgets the pages from an offset on. Call it after any other change of the file.</summary>
    public void RemoveFrom(long offset)
    {
        lock (_gate)
        {
            _frames.RemoveAll(frame => frame.Offset >= offset && _pages.Remove(frame.Offset));
            foreach (ref var changes in _changes.AsSpan())
            {
                changes++;
            }
        }
    }

    private static int RoundsOf(ReadOnlySpan<byte> page) =>
        (PageKind)page[0] is PageKind.IndexInterior or PageKind.IndexLeaf or PageKind.TableInterior ? TreeRounds : 0;

    private ref int ChangesOf(long offset) => ref _changes[offset / LogFormat.PageBytes % _changes.Length];

    private Frame TakeFrame()
    {
        if (_frames.Count < capacity)
        {
            _frames.Add(new Frame());
            return _frames[^1];
        }

        do
        {
            _hand = (_hand + 1) % _frames.Count;
        }
        while (_frames[_hand].Rounds-- > 0);

        _pages.Remove(_frames[_hand].Offset);
        return _frames[_hand];
    }

    private sealed class Frame
    {
        public byte[] Bytes { get; } = new byte[LogFormat.PageBytes];

        public long Offset { get; set; }

        public int Rounds { get; set; }
    }
}
