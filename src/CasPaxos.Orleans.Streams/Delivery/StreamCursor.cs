using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// The place of one consumer in its stream. Cursors are synchronous. So one that needs entries from the log reports no
/// data, loads them, and has the agent woken. Used only on the scheduler of the pulling agent.
/// </summary>
internal sealed class StreamCursor(QueueCache cache, StreamBuffer stream, Position start) : IQueueCacheCursor
{
    private const int LoadedBytesMax = 128 * 1024;

    private readonly List<EventBatch> _handedOut = [];
    private readonly List<QueueEntry> _loaded = [];
    private Position _next = start;
    private long _scanned;
    private Exception? _error;
    private bool _isLoading;
    private bool _wasEmpty;
    private bool _isAbandoned;
    private bool _isDisposed;

    /// <summary>
    /// The position that the consumer has asked for, while it is not known whether the log reaches it. Until then, the
    /// cursor stays where it would begin without a token.
    /// </summary>
    public Position? Unchecked { get; set; }

    /// <summary>True to begin with the oldest retained event, without an error.</summary>
    public bool TakesOldest { get; set; }

    /// <summary>True to report no data once. Orleans would otherwise skip events up to its last token.</summary>
    public bool Pauses { get; set; }

    /// <summary>The dead letters that are not stored yet. A later token would let a new cursor skip them.</summary>
    public int Unburied { get; set; }

    /// <summary>Since when the consumer, a client, has not been connected.</summary>
    public long? AbsentSince { get; set; }

    public QueueCache Cache => cache;

    /// <summary>The oldest index that the consumer may still need; null if it has all that was read.</summary>
    public long? Pending
    {
        get
        {
            var delivered = _handedOut.FindLastIndex(static batch => batch.Delivery.HasSucceeded);
            _handedOut.RemoveRange(0, delivered + 1);
            return _isAbandoned ? null
                : _handedOut.Count > 0 ? _handedOut[0].Index
                : _loaded.Count > 0 ? _loaded[0].Index
                : _isLoading || _error is not null || MustLoad ? _next.Index
                : stream.Find(_next.Index)?.Index;
        }
    }

    /// <summary>One entry is loaded ahead, so that the last replayed one is known as such.</summary>
    private bool MustLoad =>
        Unchecked is not null || (_loaded.Count <= 1 && Math.Max(_next.Index, _scanned) < stream.Floor);

    /// <summary>Returns where the batch with this very token begins, if it is being delivered.</summary>
    public Position? FindStart(StreamSequenceToken token) =>
        _handedOut.Find(batch => ReferenceEquals(batch.SequenceToken, token)) is { Delivery.HasSucceeded: false } found
            ? new Position(found.Index, found.First)
            : null;

    public IBatchContainer? GetCurrent(out Exception? exception)
    {
        exception = null;
        return _handedOut.LastOrDefault();
    }

    public bool MoveNext() => MoveNextWithResult().Kind == QueueCacheCursorMoveResultKind.Success;

    /// <remarks>A gap is thrown, not returned: Orleans tells the consumer only of exceptions.</remarks>
    public QueueCacheCursorMoveResult MoveNextWithResult()
    {
        if (_isAbandoned)
        {
            _isAbandoned = false;
            cache.Touch(stream);
        }

        if (_handedOut.Exists(static batch => batch.Delivery is { Failure: not null, HasSucceeded: false }))
        {
            RecordDeliveryFailure(); // The agent omits this if the consumer has subscribed again meanwhile.
        }
        else if (!cache.CombinesBatches || _wasEmpty)
        {
            // These are delivered. An agent that combines batches moves on earlier, until its limit or no data.
            _handedOut.Clear();
        }

        if (_error is { } error && _loaded.Count + _handedOut.Count + Unburied == 0)
        {
            _error = null;
            cache.ContinueAt(stream, _next);
            throw error;
        }

        var entry = FindNext();
        _wasEmpty = entry is null;
        if (entry is null)
        {
            return QueueCacheCursorMoveResult.NoData;
        }

        HandOut(entry);
        return QueueCacheCursorMoveResult.Success;
    }

    public void Refresh(StreamSequenceToken token)
    {
    }

    public void RecordDeliveryFailure()
    {
        // Combined batches may include some that a stream filter has left out. Those have no failure.
        var wasObserved = _handedOut.Exists(static batch => batch.Delivery.Failure is not null);
        foreach (var batch in _handedOut.Where(batch => !batch.Delivery.HasSucceeded
            && (!wasObserved || batch.Delivery.Failure is not null)))
        {
            // Orleans ends the subscription of a client that is gone, so nobody waits for the event. If that fails, it
            // neither runs this cursor nor disposes of it.
            _isAbandoned = batch.Delivery.Failure?.Error is ClientNotAvailableException;
            if (!_isAbandoned)
            {
                Unburied++;
                cache.Bury(new(batch.Index, batch.Record, batch.Delivery.Failure, stream.Id, this));
            }
        }

        _handedOut.ForEach(static batch => batch.Delivery.IsOver = true);
        _handedOut.Clear();
    }

    public void Dispose()
    {
        _handedOut.ForEach(static batch => batch.Delivery.IsOver = true);
        _isDisposed = true;
        stream.Cursors.Remove(this);
        cache.Touch(stream);
    }

    private QueueEntry? FindNext()
    {
        if (Pauses)
        {
            Pauses = false;
            cache.Wake(stream.Id);
            return null;
        }

        if (!_isLoading && _error is null && MustLoad)
        {
            _ = LoadAsync();
        }

        return _isLoading || Unburied > 0 || (_error is not null && _loaded.Count == 0) ? null
            : _loaded.Count > 0 ? _loaded[0]
            : stream.Find(_next.Index);
    }

    private void HandOut(QueueEntry entry)
    {
        var first = entry.Index == _next.Index ? Math.Clamp(_next.Event, 0, entry.Count) : 0;
        (TakesOldest, _next) = (false, new Position(entry.Index + 1, 0));
        if (_loaded.Count > 0)
        {
            _loaded.RemoveAt(0);
            SkipScanned();
        }

        var following = _loaded.Count > 0 ? _loaded[0].Index
            : _error is not null || _next.Index < stream.Floor ? _next.Index
            : stream.Find(_next.Index)?.Index ?? long.MaxValue;
        var kind = following >= cache.Delivered && _error is null ? TokenKind.Live : TokenKind.Replayed;
        var token = new QueueToken(entry.Index, entry.Count - 1, kind);
        _handedOut.Add(new EventBatch(stream.Id, entry.Record, first, token, cache.Serializer, this));
    }

    private async Task LoadAsync()
    {
        _isLoading = true;
        for (var failures = 0; !_isDisposed && _error is null && MustLoad;)
        {
            try
            {
                var from = Unchecked?.Index ?? Math.Max(_next.Index, _scanned);
                var page = await cache.Pages.ReadAsync(from);
                if (Unchecked is not { } claimed || Check(claimed, page.End))
                {
                    Take(page, from);
                }

                failures = 0;
            }
            catch (Exception failure)
            {
                cache.ReportFailure(failure, ++failures);
                await Task.Delay(Detached.Pause(failures), cache.Time);
            }
        }

        _isLoading = false;
        if (!_isDisposed)
        {
            cache.Wake(stream.Id);
        }
    }

    private bool Check(Position claimed, long end)
    {
        Unchecked = null;
        if (claimed.Index > end)
        {
            _error = new QueueCacheMissException(
                $"The token {claimed.Index} of stream '{stream.Id}' is beyond the end of its queue, {end}. It is " +
                "from another stream or provider, or from before a restore. Delivery continues with new events.");
            return false;
        }

        _next = claimed;
        return true;
    }

    private void Take(QueuePage page, long from)
    {
        _scanned = Math.Max(page.From, from);
        if (page.From > from && !TakesOldest)
        {
            _error = new QueueCacheMissException(
                $"Events of stream '{stream.Id}' from token {from} on are no longer retained: its queue begins at " +
                $"{page.From}. Delivery continues from there. To keep events longer, raise " +
                $"{nameof(CasPaxosStreamOptions.RetentionAge)} or {nameof(CasPaxosStreamOptions.RetentionBytes)}.");
        }

        var end = _error is null ? page.From + page.Records.Length : 0;
        for (var bytes = 0; _scanned < end && bytes < LoadedBytesMax; _scanned++)
        {
            var record = page.Records[_scanned - page.From];
            if (EventRecord.TryRead(record) is { } read && read.Stream == stream.Id
                && (_scanned > _next.Index || _next.Event < read.Count))
            {
                _loaded.Add(new QueueEntry(_scanned, read.Count, record));
                bytes += record.Length;
            }
        }

        SkipScanned();
    }

    private void SkipScanned()
    {
        if (_loaded.Count == 0 && _scanned > _next.Index)
        {
            _next = new Position(_scanned, 0);
        }
    }
}
