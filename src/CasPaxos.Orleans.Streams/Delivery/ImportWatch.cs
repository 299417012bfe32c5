namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Makes an agent read the subscriptions of its streams again after an import. That may have brought some back, and
/// may have removed the agent from those who are told of new ones. It writes them later than the queue, and nothing
/// shows when it has. Used only while the agent waits for entries.
/// </summary>
/// <param name="cache">The cache of the agent.</param>
/// <param name="forget">Makes the agent drop the matching streams, as it drops inactive ones.</param>
internal sealed class ImportWatch(QueueCache cache, Action<Predicate<StreamId>> forget)
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ImportTime = TimeSpan.FromHours(1);
    private static readonly TimeSpan NoticeTime = TimeSpan.FromSeconds(5);

    private string? _history;
    private long? _noticedAt;
    private TimeSpan _due;

    /// <summary>Drops all streams at an import and an hour later, and idle ones at growing pauses between.</summary>
    public void Look()
    {
        if ((_history ??= cache.Numbering.Text) != cache.Numbering.Text)
        {
            (_history, _noticedAt, _due) = (cache.Numbering.Text, cache.Time.GetTimestamp(), TimeSpan.Zero);
        }

        // A handshake under way would end in a cursor that the agent does not know.
        if (_noticedAt is not { } noticed || cache.Time.GetElapsedTime(noticed) < _due || cache.IsGreeting)
        {
            return;
        }

        // An event that is on its way when its stream is dropped may be repeated.
        var (isFirst, isLast) = (_due == TimeSpan.Zero, _due >= ImportTime);
        forget(stream => isFirst || isLast || IsIdle(stream));
        _due = isFirst ? FirstPause : 2 * _due < ImportTime ? 2 * _due : ImportTime;
        _noticedAt = isLast ? null : noticed;
    }

    /// <summary>Drops the streams that have a new subscriber of which Orleans has not told the agent.</summary>
    public void TakeNotices(StreamId[] subscribed)
    {
        if (_noticedAt is not null && subscribed.Length > 0 && !cache.IsGreeting)
        {
            forget(subscribed.Where(stream => !WasTold(stream)).ToHashSet().Contains);
        }
    }

    private bool WasTold(StreamId stream) =>
        cache.Peek(stream)?.ToldAt is { } told && cache.Time.GetElapsedTime(told) < NoticeTime;

    private bool IsIdle(StreamId stream) =>
        cache.Peek(stream)?.Cursors.TrueForAll(static cursor => cursor is { IsPlaced: true, Pending: null }) ?? true;
}
