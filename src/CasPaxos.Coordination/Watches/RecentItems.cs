namespace CasPaxos.Coordination.Watches;

/// <summary>The place of a subscriber in <see cref="RecentItems{T}"/>; <c>default</c> for a new subscriber.</summary>
/// <param name="Series">Random. It changes when items may have been left out.</param>
/// <param name="Number">The number of the next item.</param>
internal readonly record struct Cursor(Guid Series, long Number);

/// <summary>The answer to a subscriber. Without items, it is a heartbeat.</summary>
/// <param name="Items">The wanted items since the subscriber's cursor.</param>
/// <param name="Next">The cursor for the next request.</param>
/// <param name="IsGap">True if items may be missing. The subscriber must read the registers again.</param>
internal sealed record ItemPage<T>(IReadOnlyList<T> Items, Cursor Next, bool IsGap);

/// <summary>
/// The latest items of a numbered series. Subscribers keep their own cursors, so a slow or dead one costs no memory,
/// and a lost answer loses nothing. Safe for concurrent use.
/// </summary>
internal sealed class RecentItems<T>(TimeProvider time)
{
    private const int BytesMax = 4 * 1024 * 1024;
    private const int ItemBytes = 128;

    private readonly Lock _gate = new();
    private readonly List<(T Item, int Bytes)> _items = [];
    private readonly Signal _added = new(time);
    private Cursor _end = new(Guid.NewGuid(), 0);
    private int _bytes;

    public void Add(T item, int bytes)
    {
        lock (_gate)
        {
            if (_bytes > BytesMax)
            {
                _items.RemoveRange(0, (_items.Count + 1) / 2);
                _bytes = _items.Sum(static kept => kept.Bytes);
            }

            _items.Add((item, ItemBytes + bytes));
            _bytes += ItemBytes + bytes;
            _end = _end with { Number = _end.Number + 1 };
        }

        _added.Raise();
    }

    /// <summary>Tells all subscribers that items are missing.</summary>
    public void Interrupt()
    {
        lock (_gate)
        {
            _items.Clear();
            (_end, _bytes) = (new Cursor(Guid.NewGuid(), 0), 0);
        }

        _added.Raise();
    }

    /// <summary>Waits for wanted items after a cursor, until the time is over.</summary>
    public async Task<ItemPage<T>> PollAsync(
        Cursor cursor, Func<T, bool> isWanted, TimeSpan wait, CancellationToken cancellationToken)
    {
        for (var began = time.GetTimestamp(); ; cancellationToken.ThrowIfCancellationRequested())
        {
            var (seen, page, left) = (_added.Count, Read(cursor, isWanted), wait - time.GetElapsedTime(began));
            if (page.IsGap || page.Items.Count > 0 || left <= TimeSpan.Zero)
            {
                return page;
            }

            cursor = page.Next;
            await _added.WaitAsync(seen, left, cancellationToken);
        }
    }

    private ItemPage<T> Read(Cursor cursor, Func<T, bool> isWanted)
    {
        lock (_gate)
        {
            var missed = _end.Number - cursor.Number;
            return cursor.Series != _end.Series || missed < 0 || missed > _items.Count
                ? new([], _end, IsGap: true)
                : new([.. _items[^(int)missed..].Select(static one => one.Item).Where(isWanted)], _end, IsGap: false);
        }
    }
}
