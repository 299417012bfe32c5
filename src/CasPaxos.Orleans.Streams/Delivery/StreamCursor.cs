using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// The place of one consumer in its stream. Cursors are synchronous. So one that needs entries from the log reports no
/// data, loads them, and has the agent woken. Used only on the scheduler of the pulling agent.
/// </summary>
internal sealed class StreamCursor : IQueueCacheCursor
{
    private const int LoadedBytesMax = 128 * 1024;

    private readonly List<EventBatch> _handedOut = [];
    private readonly List<QueueEntry> _loaded = [];
    private Position _next;
    private long _scanned = long.MinValue;
    private Exception? _error;

    /// <summary>
    /// The position that the consumer has asked for, while it is not known whether the log reaches it. Until then, the
    /// cursor stays where it would begin without a token.
    /// </summary>
    private Position? _unchecked;

    /// <summary>Where it stood before a search, and the start from which it has searched without a gap.</summary>
    private Position? _origin;
    private Answer? _searched;

    /// <summary>Rises with each jump, so that a page from before it is not used.</summary>
    private int _jumps;
    private bool _takesOldest;
    private bool _hasHandedOut;
    private bool _isLoading;
    private bool _wasEmpty;
    private bool _isDisposed;

    public StreamCursor(QueueCache cache, StreamBuffer stream, Position start, Handshake? handshake)
    {
        (Cache, Stream, _next, Handshake) = (cache, stream, start, handshake);
        Subscription = handshake?.Subscription ?? Guid.Empty;
        stream.Cursors.Add(this);
    }

    public QueueCache Cache { get; }

    public StreamBuffer Stream { get; }

    /// <summary>Null if the subscription is not known.</summary>
    public Handshake? Handshake { get; }

    /// <summary>Without a handshake, it is empty until the first delivery.</summary>
    public Guid Subscription { get; set; }

    /// <summary>True if it has no consumer, and only keeps entries while the agent looks for subscribers.</summary>
    public bool IsPin { get; set; }

    /// <summary>False while its consumer is being asked where it continues.</summary>
    public bool IsPlaced { get; set; } = true;

    /// <summary>True to report no data once. Orleans would otherwise skip events up to its last token.</summary>
    public bool Pauses { get; set; }

    /// <summary>The dead letters that are not stored yet. A later token would let a new cursor skip them.</summary>
    public List<long> Unburied { get; } = [];

    /// <summary>Since when the consumer, a client, has not been connected.</summary>
    public long? AbsentSince { get; set; }

    /// <summary>True if the last delivery has found its client absent for too long.</summary>
    public bool IsGone { get; set; }

    /// <summary>True if the agent has ended the subscription. It may never dispose of the cursor.</summary>
    public bool HasLeft { get; set; }

    public bool IsDropped => _isDisposed;

    public bool IsUnused => !_hasHandedOut && !_isDisposed;

    /// <summary>The first event that the consumer is not known to have.</summary>
    public Position Place => _handedOut is [var first, ..] ? new Position(first.Index, first.First) : _next;

    /// <summary>The oldest index that the consumer may still need; null if it has all that was read.</summary>
    public long? Pending
    {
        get
        {
            _handedOut.RemoveRange(0, _handedOut.FindLastIndex(static batch => batch.Delivery.HasSucceeded) + 1);
            return HasLeft ? null
                : Unburied.Count > 0 ? Unburied[0]
                : _handedOut.Count > 0 ? _handedOut[0].Index
                : _loaded.Count > 0 ? _loaded[0].Index
                : _isLoading || _error is not null || MustLoad ? _next.Index
                : Stream.Find(_next.Index)?.Index;
        }
    }

    /// <summary>One entry is loaded ahead, so that the last replayed one is known as such.</summary>
    private bool MustLoad =>
        _unchecked is not null || (_loaded.Count <= 1 && Math.Max(_next.Index, _scanned) < Stream.Floor);

    /// <summary>Goes back to an expected start, only to find out whether there is an event or a gap.</summary>
    public void Search(Answer expected, Position start)
    {
        if (start.Index < _next.Index)
        {
            _origin = _next;
            Jump(start);
            (_searched, _takesOldest) = (expected, true);
        }

        Follow(null);
    }

    /// <summary>Goes to the place that the consumer has named, if any, and lets delivery begin.</summary>
    public void Follow(Answer? answer)
    {
        if (answer is not null && answer.HasPlaceOf(_searched))
        {
            _takesOldest = answer.IsEarliest;
        }
        else if (answer is { IsEarliest: true })
        {
            Jump(new Position(Cache.Numbering.Earliest, 0));
            _takesOldest = true;
        }
        else if (answer is not null)
        {
            EndSearch();
            if (answer.Token is { } token)
            {
                var start = Cache.StartOf(Stream.Id, token, answer.IsAfter);
                Jump(start.Index > Cache.End ? _next : start);
                _unchecked = start.Index > Cache.End ? start : null;
            }
        }

        IsPlaced = true;
        Handshake?.Answer = answer;
        if (!_isDisposed)
        {
            Cache.Wake(Cache.Touch(Stream).Id);
        }
    }

    /// <summary>Begins again at a stored checkpoint. Only a replay from below it keeps its place.</summary>
    public void Restart(long start, bool isReplay)
    {
        var takesOldest = _takesOldest;
        Jump(isReplay && Place.Index < start ? Place : new Position(start, 0));
        (_takesOldest, _origin) = (takesOldest, _origin is null ? null : new Position(start, 0));
    }

    public IBatchContainer? GetCurrent(out Exception? exception)
    {
        exception = null;
        return _handedOut.LastOrDefault();
    }

    public bool MoveNext() => MoveNextWithResult().Kind == QueueCacheCursorMoveResultKind.Success;

    /// <remarks>A gap is thrown, not returned: Orleans tells the consumer only of exceptions.</remarks>
    public QueueCacheCursorMoveResult MoveNextWithResult()
    {
        IsPin = false;
        if (_handedOut.Exists(static batch => batch.Delivery is { Failure: not null, HasSucceeded: false }))
        {
            RecordDeliveryFailure(); // The agent omits this if the consumer has subscribed again meanwhile.
        }
        else if (!Cache.CombinesBatches || _wasEmpty)
        {
            // These are delivered. An agent that combines batches moves on earlier, until its limit or no data.
            _handedOut.Clear();
        }

        if (_error is { } error && _loaded.Count + _handedOut.Count + Unburied.Count == 0 && IsPlaced
            && Handshake?.TryBeginAsking(this) != true)
        {
            _error = null;
            Cache.Continue(this);
            throw error;
        }

        var entry = Cache.Delivers(Stream.Id) && IsPlaced && !_isDisposed ? FindNext() : null;
        var attendance = entry is null ? (Attendance?)null : Cache.Absent.Admit(this, entry.Index);
        _wasEmpty = attendance != Attendance.Present || Handshake?.TryBeginAsking(this) == true;
        if (!_wasEmpty)
        {
            HandOut(entry!);
        }
        else if (attendance == Attendance.GivenUp && _handedOut.Count == 0)
        {
            HandOut(entry!);
            _handedOut[0].Delivery.Failure = AbsentConsumers.FailureOf(this);
            RecordDeliveryFailure();
        }

        return _wasEmpty ? QueueCacheCursorMoveResult.NoData : QueueCacheCursorMoveResult.Success;
    }

    public void Refresh(StreamSequenceToken token) { }

    public void RecordDeliveryFailure()
    {
        var failed = Delivery.FindFailed(_handedOut);
        if (IsGone || failed.Exists(static batch => batch.Delivery.IsExcused))
        {
            Jump(failed is [var first, ..] ? new Position(first.Index, first.First) : _next);
            if (IsGone)
            {
                IsGone = false;
                _ = Detached.Start(() => AgentCalls.LeaveAsync(this));
            }

            return;
        }

        foreach (var batch in failed)
        {
            Unburied.Add(batch.Index);
            var number = batch.SequenceToken.SequenceNumber;
            Cache.Bury(new Burial(batch.Index, number, batch.Record, batch.Delivery.Failure, Stream.Id, this));
        }

        GiveUp();
    }

    /// <remarks>The agent also drops the cursors of a stream that it takes for inactive.</remarks>
    public void Dispose()
    {
        // A second pin shows that the agent has dropped the stream of the first one, and has registered it again.
        if (IsPin && (Cache.Lookups.TryRemove(Stream.Id, out _) || !Cache.IsRegistered(Stream.Id)
            || Stream.Cursors.Exists(other => other != this && other.IsPin)))
        {
            Stream.Owe(Guid.Empty, _next.Index);
        }
        else if (!IsPin && !_isDisposed && Pending is { } pending)
        {
            Stream.Owe(Subscription, pending);
        }

        GiveUp();
        _isDisposed = true;
        Stream.Cursors.Remove(this);
        Cache.Touch(Stream);
    }

    private void EndSearch()
    {
        if (_origin is { } origin && origin.Index > _next.Index)
        {
            Jump(origin);
        }

        (_origin, _searched) = (null, null);
    }

    private void GiveUp()
    {
        _handedOut.ForEach(static batch => batch.Delivery.IsOver = true);
        _handedOut.Clear();
    }

    private void Jump(Position place)
    {
        GiveUp();
        _loaded.Clear();
        (_next, _scanned, _error, _unchecked, _takesOldest) = (place, long.MinValue, null, null, false);
        (_searched, _jumps) = (null, _jumps + 1);
    }

    private QueueEntry? FindNext()
    {
        if (Pauses)
        {
            Pauses = false;
            Cache.Wake(Stream.Id);
            return null;
        }

        // The checkpoint now waits for all that this consumer still needs.
        if (Handshake is { IsNew: true, KnowsStart: true } && !(Pending < Cache.Progress.Passed))
        {
            Handshake.IsNew = false;
            _ = Detached.Start(() => this.RetryAsync(() => Cache.Host.NewSubscriptions!.RemoveAsync(Subscription)));
        }

        if (!_isLoading && _error is null && MustLoad)
        {
            _ = Detached.Start(LoadAsync);
        }

        return _isLoading || Unburied.Count > 0 || (_error is not null && _loaded.Count == 0) ? null
            : _loaded.Count > 0 ? _loaded[0]
            : Stream.Find(_next.Index) is { } had && had.Index == _next.Index && _next.Event >= had.Count
            ? Stream.Find((_next = new Position(had.Index + 1, 0)).Index)
            : Stream.Find(_next.Index);
    }

    private void HandOut(QueueEntry entry)
    {
        var first = entry.Index == _next.Index ? Math.Clamp(_next.Event, 0, entry.Count) : 0;
        (_takesOldest, _hasHandedOut, _next) = (false, true, new Position(entry.Index + 1, 0));
        if (_loaded.Count > 0)
        {
            _loaded.RemoveAt(0);
            SkipScanned();
        }

        var following = _loaded.Count > 0 ? _loaded[0].Index
            : _error is not null || _next.Index < Stream.Floor ? _next.Index
            : Stream.Find(_next.Index)?.Index ?? long.MaxValue;
        var kind = following >= Cache.Progress.Passed && _error is null ? TokenKind.Live : TokenKind.Replayed;
        var token = new QueueToken(Cache.Numbering.NumberOf(entry.Index), entry.Count - 1, kind);
        _handedOut.Add(new EventBatch(Stream.Id, entry, first, token, Cache.Serializer, this));
    }

    private async Task LoadAsync()
    {
        _isLoading = true;
        while (!_isDisposed && Cache.IsOpen && _error is null && MustLoad)
        {
            await this.RetryAsync(LoadPageAsync);
        }

        _isLoading = false;
        if (!_isDisposed)
        {
            Cache.Wake(Stream.Id);
        }
    }

    private async Task LoadPageAsync()
    {
        var (from, jumps) = (_unchecked?.Index ?? Math.Max(_next.Index, _scanned), _jumps);
        var page = Cache.IsOpen ? await Cache.Pages.ReadAsync(from) : null;
        if (page is null || jumps != _jumps)
        {
            return;
        }

        if (!Cache.Fits(page))
        {
            Cache.Close();
        }
        else if (_unchecked is not { } claimed || Check(claimed, page.End))
        {
            Take(page, from);
        }
    }

    private bool Check(Position claimed, long end)
    {
        _unchecked = null;
        if (claimed.Index > end)
        {
            _error = this.BeyondEnd(claimed.Index, end);
            return false;
        }

        _next = claimed;
        return true;
    }

    private void Take(QueuePage page, long from)
    {
        _scanned = Math.Max(page.From, from);
        if (page.From > from && !_takesOldest)
        {
            _error = this.NotRetained(from, page.From);
        }

        var end = _error is null ? page.From + page.Records.Length : 0;
        for (var bytes = 0; _scanned < end && bytes < LoadedBytesMax; _scanned++)
        {
            var record = page.Records[_scanned - page.From];
            if (EventRecord.TryRead(record) is { } read && read.Stream == Stream.Id
                && (_scanned > _next.Index || _next.Event < read.Count))
            {
                _loaded.Add(new QueueEntry(_scanned, read.Count, record));
                bytes += record.Length;
            }
        }

        SkipScanned();
        if (page.From > from && _searched is { IsEarliest: false })
        {
            _searched = null; // The consumer's answer then leads back to the gap.
            Handshake!.NoteGap(this);
        }
    }

    private void SkipScanned()
    {
        if (_loaded.Count == 0 && _scanned > _next.Index)
        {
            _next = new Position(_scanned, 0);
        }
    }
}
