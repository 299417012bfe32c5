using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using CasPaxos.Coordination;
using Orleans.Serialization;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// The undelivered entries of a queue, by stream. It derives the checkpoint from the cursors of the consumers. Used
/// only on the scheduler of the pulling agent, except for <see cref="Greet"/> and the concurrent collections.
/// </summary>
internal sealed class QueueCache(StreamHost host, QueueName name, IQueueGrain queue, Serializer serializer)
    : IQueueCache
{
    private const int FloorsMax = 100_000;
    private static readonly TimeSpan StallTime = TimeSpan.FromSeconds(2);

    /// <summary>The agent makes no cursor for a handshake that another one has overtaken.</summary>
    private static readonly TimeSpan HandshakeTime = TimeSpan.FromMinutes(1);

    private readonly Dictionary<StreamId, StreamBuffer> _streams = [];
    private readonly HashSet<StreamBuffer> _busy = [];
    private readonly HashSet<StreamId> _woken = [];
    private readonly ConcurrentDictionary<Handshake, bool> _handshakes = [];

    /// <summary>The floors of streams without cursors. A replay need not search the log above them.</summary>
    private readonly Dictionary<StreamId, long> _floors = [];
    private Checkpoint _checkpoint = new(new QueueProgress(0, []));
    private long _otherFloor;
    private long _next;
    private long _end;
    private long _readBytes;
    private long _fullSince;
    private StreamCursor? _thrown;

    public required bool CombinesBatches { get; init; }

    /// <summary>How long a client may be disconnected before its subscription ends.</summary>
    public required TimeSpan ClientPatience { get; init; }

    /// <summary>Says whether the agent has a stream. It drops one if a subscription ends during its lookup.</summary>
    public Predicate<StreamId> IsRegistered { get; set; } = static _ => true;

    public StreamHost Host => host;

    public QueueName Name => name;

    public IQueueGrain Queue => queue;

    public SharedPages Pages { get; private set; } = new(queue);

    public Serializer Serializer => serializer;

    public TimeProvider Time => host.Time;

    /// <summary>Raised when the receiver has something to do.</summary>
    public Signal Changed { get; } = new(host.Time);

    /// <summary>The index of the next entry to read.</summary>
    public long Next => _next;

    /// <summary>The log is known to reach this index.</summary>
    public long End => Math.Max(_end, _next);

    public QueueProgress Progress => _checkpoint.Progress;

    public Numbering Numbering { get; private set; } = new("");

    public AbsentConsumers Absent => field ??= new(this);

    public AnnouncedStarts Starts => field ??= new(this);

    public List<Burial> Burials { get; } = [];

    /// <summary>The streams whose subscribers the agent has looked up without success so far.</summary>
    public ConcurrentDictionary<StreamId, bool> Lookups { get; } = [];

    /// <summary>The cursors of absent clients, by the subscription that the agent is ending.</summary>
    public ConcurrentDictionary<Guid, StreamCursor> Leaving { get; } = [];

    /// <summary>False while no position in it can be trusted. Cursors and checkpoint then stand still.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>True if another cluster runs. Its clients look absent here.</summary>
    public bool IsShared { get; set; }

    public bool IsFull { get; private set; }

    public bool IsIdle => !IsOpen || (_busy.Count == 0 && Progress.Delivered == _next);

    public bool IsGreeting => !_handshakes.IsEmpty;

    public StreamBuffer? Peek(StreamId stream) => _streams.GetValueOrDefault(stream);

    public StreamBuffer Find(StreamId id)
    {
        if (!_streams.TryGetValue(id, out var stream))
        {
            _streams[id] = stream = new StreamBuffer(id, _floors.Remove(id, out var floor) ? floor : _otherFloor);
        }

        return stream;
    }

    /// <summary>Forgets all entries, and puts every cursor at the stored checkpoint of its stream.</summary>
    public void Open(QueueProgress stored)
    {
        // The agent cannot be shown such a stream. Its entries are read again, and become dead letters.
        var canSkip = stored.Behind.All(lag => host.Implicit?.FindProblem(lag.Stream) is null);
        var replaying = _streams.Values.SelectMany(static stream => stream.Cursors)
            .Where(cursor => cursor.Pending < Progress.Delivered).ToHashSet();
        _checkpoint = new Checkpoint(canSkip ? stored : stored with { Passed = stored.Delivered, Behind = [] });
        _otherFloor = _next = _end = Progress.Passed;
        (Numbering, Pages) = (new Numbering(stored.Numbering), new SharedPages(queue));
        (IsOpen, IsFull) = (true, false);
        _floors.Clear();
        foreach (var stream in _streams.Values)
        {
            Touch(stream).Clear(_next);
        }

        foreach (var lag in stored.Replays.Select(static one => new StreamLag(one.Stream, one.Index, 0))
            .Concat(Progress.Behind).Where(lag => host.Implicit?.FindProblem(lag.Stream) is null))
        {
            Touch(Find(lag.Stream)).Resume(lag);
        }

        foreach (var stream in _streams.Values)
        {
            var start = Math.Min(_next, stream.DebtOf(null));
            stream.Cursors.ForEach(cursor => cursor.Restart(start, replaying.Contains(cursor)));
            _woken.Add(stream.Id);
        }
    }

    public void Close() => IsOpen = false;

    /// <summary>False if the log was replaced or split between the opening of this cache and a page.</summary>
    public bool Fits(QueuePage page) => page.Numbering == Numbering.Text && page.Queues == Progress.Queues;

    public bool Delivers(StreamId stream) => IsOpen && Owns(stream);

    /// <summary>Adds a page, and lists its entries for the agent.</summary>
    public void Add(QueuePage page, List<IBatchContainer> arrivals)
    {
        if (page.From > _next)
        {
            // A successor of this agent has delivered and trimmed them.
            _next = _otherFloor = page.From;
        }

        foreach (var record in page.Records)
        {
            // A new version of the application may have a subscriber for which an accepted key is wrong.
            var read = EventRecord.TryRead(record);
            var problem = read is null ? "The entry is no event." : host.Implicit?.FindProblem(read.Value.Stream);
            var isOwn = read is null || Owns(read.Value.Stream);
            if (isOwn && problem is not null)
            {
                var failure = (default(GrainId), new InvalidDataException(problem));
                Bury(new Burial(_next, Numbering.NumberOf(_next), record, failure, default, null));
            }
            else if (isOwn)
            {
                Touch(Find(read!.Value.Stream)).Add(new QueueEntry(_next, read.Value.Count, record));
                arrivals.Add(new Arrival(read.Value.Stream, _next));
            }

            _readBytes += record.Length;
            _next++;
        }

        _end = page.End;
        _woken.UnionWith(page.Subscribed);
    }

    /// <summary>Lists the streams that the agent must look at without a new entry. Call it after adding.</summary>
    public void TakeWoken(List<IBatchContainer> arrivals)
    {
        foreach (var stream in _woken.Where(stream => Owns(stream) && host.Implicit?.FindProblem(stream) is null))
        {
            arrivals.Add(new Arrival(stream, _next));
            _streams.GetValueOrDefault(stream)?.WasShown = true;
        }

        _woken.Clear();
    }

    public void Wake(StreamId stream)
    {
        _woken.Add(stream);
        Changed.Raise();
    }

    public void Bury(Burial burial)
    {
        Burials.Add(burial);
        Changed.Raise();
    }

    /// <summary>Includes a stream in the next sweep.</summary>
    public StreamBuffer Touch(StreamBuffer stream)
    {
        _busy.Add(stream);
        return stream;
    }

    /// <summary>Returns the token for a subscriber's cursor. The checkpoint waits until that exists.</summary>
    public QueueToken Greet(Guid subscription, bool mayBeNew, Func<Task<Answer?>> ask)
    {
        var handshake = new Handshake(subscription)
        {
            Ask = ask,
            MayBeNew = mayBeNew,
            Began = (Volatile.Read(ref _next), Time.GetTimestamp()),
        };
        _handshakes[handshake] = true;
        return handshake.ToToken();
    }

    /// <summary>After a cursor has thrown, the agent asks for another at once. That one continues it.</summary>
    public void Continue(StreamCursor thrown) => _thrown = thrown;

    /// <summary>Raises the checkpoint, and frees memory.</summary>
    /// <param name="isComplete">
    /// True if the agent has made its cursors for all streams that it was shown, and is not stopping.
    /// </param>
    public void Sweep(bool isComplete)
    {
        var (bytes, now) = (0L, Time.GetTimestamp());
        var waiting = new List<(StreamLag Lag, bool IsLate)>(_busy.Count);
        _checkpoint.Age(_next, Time, StallTime);
        foreach (var stream in _busy)
        {
            if (!Owns(stream.Id) || stream.Sweep(isComplete) is not { } index)
            {
                Retire(stream);
                continue;
            }

            if (stream.HasDebts)
            {
                _woken.Add(stream.Id);
            }

            stream.Waiting = stream.Waiting.Index == index ? stream.Waiting : (index, now, _readBytes);
            var isStalled = Time.GetElapsedTime(stream.Waiting.Since, now) > StallTime;
            if (IsFull && (isStalled || IsLarge(stream, now)))
            {
                stream.Spill(); // A slow consumer must not stop the other streams of its queue.
            }

            var isOvertaken = _readBytes - stream.Waiting.ReadBytes > host.Options.BacklogBytesMax / 8;
            waiting.Add((new StreamLag(stream.Id, index, stream.Backlog), isOvertaken || index < _checkpoint.Aged));
            bytes += stream.Bytes;
        }

        _checkpoint.Advance(FindHeld(), waiting);
        _fullSince = IsFull ? _fullSince : now;
        IsFull = bytes >= host.Options.CacheBytes;
        if (_busy.Count == 0)
        {
            Pages.Release();
        }
    }

    /// <summary>Returns where a consumer continues that has named a token.</summary>
    public Position StartOf(StreamId stream, StreamSequenceToken token, bool isAfter)
    {
        var (number, isLost) = (token.SequenceNumber, Numbering.IsLost(token.SequenceNumber));
        return token switch
        {
            QueueToken { Kind: TokenKind.Live } when isLost => new(_checkpoint.SettledOf(stream), 0),
            QueueToken { Kind: TokenKind.Live } =>
                new(Math.Max(_checkpoint.SettledOf(stream), Numbering.IndexOf(number + 1)), 0),
            QueueToken => new(Numbering.IndexOf(number + 1), 0),
            _ => new(Numbering.IndexOf(number), isLost ? 0 : token.EventIndex + (isAfter ? 1 : 0)),
        };
    }

    public QueueCacheCursorResult<IQueueCacheCursor> TryGetCacheCursor(StreamId streamId, StreamSequenceToken? token) =>
        QueueCacheCursorResult<IQueueCacheCursor>.FromCursor(GetCacheCursor(streamId, token));

    public QueueCacheCursorResult<IQueueCacheCursor> TryGetCacheCursorAtPosition(
        StreamId streamId, StreamSubscriptionStartPosition startPosition)
    {
        var cursor = (StreamCursor)GetCacheCursor(streamId, null);
        var isEarliest = startPosition == StreamSubscriptionStartPosition.EarliestAvailable;
        cursor.Follow(new Answer(null, null, IsAfter: false, isEarliest));
        return QueueCacheCursorResult<IQueueCacheCursor>.FromCursor(cursor);
    }

    public IQueueCacheCursor GetCacheCursor(StreamId streamId, StreamSequenceToken? token)
    {
        var (stream, thrown) = (Touch(Find(streamId)), _thrown);
        _thrown = null;
        if (thrown?.Stream == stream)
        {
            return new StreamCursor(this, stream, thrown.Place, thrown.Handshake) { Pauses = true };
        }

        if (token is QueueToken { Handshake: { } handshake })
        {
            return CreateCursor(stream, handshake);
        }

        // The agent keeps an unused cursor while it looks for subscribers. Others come here if its handshake fails.
        var arrived = token is QueueToken { Kind: TokenKind.Arrived } ? token.SequenceNumber : (long?)null;
        var start = Math.Min(arrived ?? _next, stream.Cursors.Count == 0 ? _next : stream.DebtOf(null));
        start = Math.Min(start, stream.Cursors.Find(static other => other.IsPin)?.Place.Index ?? start);
        var cursor = new StreamCursor(this, stream, new Position(start, 0), null) { IsPin = arrived is not null };
        if (token is not null && arrived is null)
        {
            cursor.Follow(new Answer(null, token, IsAfter: false, IsEarliest: false));
        }

        return cursor;
    }

    /// <summary>The agent gives no progress while it runs. It calls this at its end, before it drops cursors.</summary>
    public void UpdateDeliveryProgress(StreamSequenceToken? earliestSubscriptionToken, DateTime utcNow) =>
        Sweep(isComplete: false);

    /// <summary>Does nothing, because the receiver has added the entries.</summary>
    public void AddToCache(IList<IBatchContainer> messages) { }

    public bool TryPurgeFromCache([MaybeNullWhen(false)] out IList<IBatchContainer> purgedItems)
    {
        purgedItems = null;
        return false;
    }

    /// <summary>Never, or the agent would not call the receiver, which also wakes cursors.</summary>
    public bool IsUnderPressure() => false;

    public int GetMaxAddCount() => int.MaxValue;

    /// <summary>
    /// Each stream that is dropped reads the whole queue again. So small ones stay while they move, even if they are
    /// many.
    /// </summary>
    private bool IsLarge(StreamBuffer stream, long now) =>
        stream.Bytes > host.Options.CacheBytes / (Time.GetElapsedTime(_fullSince, now) > StallTime ? 64 : 4);

    /// <summary>False for the streams of the queue's heirs, and for those that its parent has kept.</summary>
    private bool Owns(StreamId stream) =>
        Progress.Queues == 0 || EventRecord.QueueOf(stream, Progress.Queues) == name.Number;

    private StreamCursor CreateCursor(StreamBuffer stream, Handshake handshake)
    {
        if (handshake.Refused is { } refused)
        {
            return handshake.Succeed(refused);
        }

        // Without a token, a consumer begins with what it is owed, or with the entry that made the agent look for it.
        var start = Math.Min(Math.Min(handshake.Began.Index, _next), stream.DebtOf(handshake.Subscription));
        var pin = stream.Cursors.Find(static cursor => cursor.IsPin);
        start = Math.Min(start, pin?.Place.Index ?? start);
        stream.ToldAt = pin is null ? Time.GetTimestamp() : stream.ToldAt;
        var cursor = new StreamCursor(this, stream, new Position(start, 0), handshake) { IsPlaced = false };
        _handshakes.TryRemove(handshake, out _);
        _ = Detached.Start(() => handshake.PlaceAsync(cursor));
        return cursor;
    }

    private long FindHeld()
    {
        var oldest = Math.Min(_next, Burials.Min(static burial => (long?)burial.Index) ?? _next);
        foreach (var (handshake, _) in _handshakes)
        {
            oldest = Math.Min(oldest, handshake.Began.Index);
            if (Time.GetElapsedTime(handshake.Began.Timestamp) > HandshakeTime)
            {
                _handshakes.TryRemove(handshake, out _);
            }
        }

        return oldest;
    }

    private void Retire(StreamBuffer stream)
    {
        _busy.Remove(stream);
        if (stream.Cursors.Count == 0 && _streams.GetValueOrDefault(stream.Id) == stream)
        {
            if (_floors.Count >= FloorsMax)
            {
                _floors.Clear();
                _otherFloor = _next;
            }

            _streams.Remove(stream.Id);
            _floors[stream.Id] = stream.Floor;
        }
    }
}
