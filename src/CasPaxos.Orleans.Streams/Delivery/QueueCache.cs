using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using CasPaxos.Coordination;
using Microsoft.Extensions.Logging;
using Orleans.Serialization;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>An entry that is to become a dead letter, with the cursor that waits for this.</summary>
internal sealed record Burial(
    long Index, byte[] Record, (GrainId Consumer, Exception Error)? Failure, StreamId Stream, StreamCursor? Cursor);

/// <summary>
/// The undelivered entries of a queue, by stream. It derives the checkpoint from the cursors of the consumers. Used
/// only on the scheduler of the pulling agent, except for <see cref="Hold"/> and <see cref="BeginAfter"/>.
/// </summary>
internal sealed partial class QueueCache(
    StreamHost host, QueueName name, IQueueGrain queue, Serializer serializer, ILogger logger) : IQueueCache
{
    private const int FloorsMax = 100_000;
    private static readonly TimeSpan StallTime = TimeSpan.FromSeconds(2);

    private readonly Dictionary<StreamId, StreamBuffer> _streams = [];
    private readonly HashSet<StreamBuffer> _busy = [];
    private readonly HashSet<StreamId> _woken = [];
    private readonly ConcurrentDictionary<CheckpointHold, bool> _holds = [];
    private readonly ConditionalWeakTable<StreamSequenceToken, object?> _handled = [];

    /// <summary>The floors of streams without cursors. A replay need not search the log above them.</summary>
    private readonly Dictionary<StreamId, long> _floors = [];
    private Replay[] _resumed = [];
    private long _otherFloor;
    private long _next;
    private long _end;
    private long _fullSince;
    private (StreamBuffer Stream, Position Start)? _continuation;

    public required bool CombinesBatches { get; init; }

    /// <summary>How long a client may be disconnected before its subscription ends.</summary>
    public required TimeSpan ClientPatience { get; init; }

    public IQueueGrain Queue => queue;

    public SharedPages Pages { get; } = new(queue);

    public Serializer Serializer => serializer;

    public TimeProvider Time => host.Time;

    /// <summary>Raised when the receiver has something to do.</summary>
    public Signal Changed { get; } = new(host.Time);

    /// <summary>The index of the next entry to read.</summary>
    public long Next => _next;

    /// <summary>All entries below this index are delivered, or are dead letters.</summary>
    public long Delivered { get; private set; }

    /// <summary>Streams with a consumer below <see cref="Delivered"/>.</summary>
    public Replay[] Replays { get; private set; } = [];

    public List<Burial> Burials { get; } = [];

    public bool IsFull { get; private set; }

    public bool IsIdle => _busy.Count == 0 && Delivered == _next;

    public void Open(QueueProgress progress)
    {
        Delivered = _otherFloor = _next = _end = progress.Delivered;
        _resumed = Replays = progress.Replays;
    }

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
            if (problem is not null)
            {
                Bury(new Burial(_next, record, (default, new InvalidDataException(problem)), default, null));
            }
            else
            {
                Touch(Find(read!.Value.Stream)).Add(new QueueEntry(_next, read.Value.Count, record));
                arrivals.Add(new Arrival(read.Value.Stream, _next));
            }

            _next++;
        }

        _end = page.End;
        _woken.UnionWith(page.Subscribed);
    }

    /// <summary>Lists the streams that the agent must look at without a new entry. Call it after adding.</summary>
    public void TakeWoken(List<IBatchContainer> arrivals)
    {
        // Subscribers without a token begin at the index of the arrival. So a replay survives the loss of its grain.
        arrivals.AddRange(_resumed.Concat(_woken.Select(stream => new Replay(stream, _next)))
            .Where(wake => host.Implicit?.FindProblem(wake.Stream) is null)
            .Select(static wake => new Arrival(wake.Stream, wake.Index)));
        _resumed = [];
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

    /// <summary>Keeps the checkpoint below all entries that are not read yet.</summary>
    public CheckpointHold Hold()
    {
        var hold = new CheckpointHold(Volatile.Read(ref _next), Time);
        _holds[hold] = true;
        return hold;
    }

    /// <summary>Makes cursors for this very object begin after its event.</summary>
    public void BeginAfter(StreamSequenceToken token) => _handled.TryAdd(token, null);

    /// <summary>After a cursor has thrown, the agent asks for another at once. That one gets this start.</summary>
    public void ContinueAt(StreamBuffer stream, Position start) => _continuation = (stream, start);

    /// <summary>Raises <see cref="Delivered"/>, and frees memory.</summary>
    /// <param name="isComplete">
    /// True if the agent has made its cursors for all entries. Only then has a stream without cursors no subscribers.
    /// </param>
    public void Sweep(bool isComplete)
    {
        var (oldest, bytes, now) = (FindHeld(), 0L, Time.GetTimestamp());
        var replays = new List<Replay>(_resumed);
        foreach (var stream in _busy)
        {
            var pending = stream.Cursors.Count == 0 && !isComplete
                ? stream.Oldest?.Index
                : stream.Cursors.Min(static cursor => cursor.Pending);
            stream.Drop(pending ?? long.MaxValue);
            if (pending is not { } index)
            {
                Retire(stream);
                continue;
            }

            stream.Waiting = stream.Waiting.Index == index ? stream.Waiting : (index, now);
            if (IsFull && IsSlow(stream, now))
            {
                stream.Drop(long.MaxValue); // A slow consumer must not stop the other streams of its queue.
            }

            (oldest, bytes) = (Math.Min(oldest, index), bytes + stream.Bytes);
            if (index < Delivered)
            {
                replays.Add(new Replay(stream.Id, index));
            }
        }

        _fullSince = IsFull ? _fullSince : now;
        (Delivered, IsFull) = (Math.Max(Delivered, oldest), bytes >= host.Options.CacheBytes);
        Replays = isComplete ? [.. replays] : [.. replays.UnionBy(Replays, static replay => replay.Stream)];
        if (_busy.Count == 0)
        {
            Pages.Release();
        }
    }

    public QueueCacheCursorResult<IQueueCacheCursor> TryGetCacheCursor(StreamId streamId, StreamSequenceToken? token) =>
        QueueCacheCursorResult<IQueueCacheCursor>.FromCursor(GetCacheCursor(streamId, token));

    public QueueCacheCursorResult<IQueueCacheCursor> TryGetCacheCursorAtPosition(
        StreamId streamId, StreamSubscriptionStartPosition startPosition)
    {
        var isEarliest = startPosition == StreamSubscriptionStartPosition.EarliestAvailable;
        var cursor = CreateCursor(Find(streamId), new Position(isEarliest ? 0 : _next, 0));
        cursor.TakesOldest = isEarliest;
        return QueueCacheCursorResult<IQueueCacheCursor>.FromCursor(cursor);
    }

    public IQueueCacheCursor GetCacheCursor(StreamId streamId, StreamSequenceToken? token)
    {
        var stream = Find(streamId);
        var start = StartOf(stream, token);
        var isBeyond = start.Index > Math.Max(_end, _next);
        var cursor = CreateCursor(stream, isBeyond ? new Position(stream.Oldest?.Index ?? _next, 0) : start);
        cursor.Unchecked = isBeyond && !cursor.Pauses ? start : null;
        return cursor;
    }

    /// <summary>The agent gives no progress while it runs. It calls this at its end, before it drops cursors.</summary>
    public void UpdateDeliveryProgress(StreamSequenceToken? earliestSubscriptionToken, DateTime utcNow) =>
        Sweep(isComplete: false);

    /// <summary>Does nothing, because the receiver has added the entries.</summary>
    public void AddToCache(IList<IBatchContainer> messages)
    {
    }

    public bool TryPurgeFromCache([MaybeNullWhen(false)] out IList<IBatchContainer> purgedItems)
    {
        purgedItems = null;
        return false;
    }

    /// <summary>Never, or the agent would not call the receiver, which also wakes cursors.</summary>
    public bool IsUnderPressure() => false;

    public int GetMaxAddCount() => int.MaxValue;

    public void ReportFailure(Exception failure, int failuresInRow)
    {
        // A single failure is usual while a queue moves.
        LogFailed(failuresInRow % 10 == 0 ? LogLevel.Warning : LogLevel.Debug, name, failuresInRow, failure.Message);
    }

    /// <summary>
    /// Each stream that is dropped reads the whole queue again. So small ones stay while they move, even if they are
    /// many.
    /// </summary>
    private bool IsSlow(StreamBuffer stream, long now) =>
        stream.Bytes > host.Options.CacheBytes / (Time.GetElapsedTime(_fullSince, now) > StallTime ? 64 : 4)
        || Time.GetElapsedTime(stream.Waiting.Since, now) > StallTime;

    private Position StartOf(StreamBuffer stream, StreamSequenceToken? token)
    {
        if (token is not QueueToken { Kind: not TokenKind.Arrived } delivered)
        {
            return token is null
                ? new Position(_next, 0)
                : new Position(token.SequenceNumber, token.EventIndex + (_handled.TryGetValue(token, out _) ? 1 : 0));
        }

        if (stream.Cursors.Select(cursor => cursor.FindStart(token)).FirstOrDefault(static start => start is not null)
            is { } undelivered)
        {
            return undelivered;
        }

        var isPassed = delivered.Kind == TokenKind.Live && delivered.SequenceNumber < Delivered;
        return new Position(isPassed ? Delivered : delivered.SequenceNumber + 1, 0);
    }

    private StreamCursor CreateCursor(StreamBuffer stream, Position start)
    {
        var continues = _continuation?.Stream == stream;
        var cursor = new StreamCursor(this, stream, continues ? _continuation!.Value.Start : start)
        {
            Pauses = continues,
        };
        _continuation = null;
        Touch(stream).Cursors.Add(cursor);
        return cursor;
    }

    private StreamBuffer Find(StreamId id)
    {
        if (!_streams.TryGetValue(id, out var stream))
        {
            _streams[id] = stream = new StreamBuffer(id, _floors.Remove(id, out var floor) ? floor : _otherFloor);
        }

        return stream;
    }

    private long FindHeld()
    {
        var oldest = Burials.Count == 0 ? _next : Math.Min(_next, Burials.Min(static burial => burial.Index));
        foreach (var (hold, _) in _holds)
        {
            if (hold.HasEnded)
            {
                _holds.TryRemove(hold, out _);
            }
            else
            {
                oldest = Math.Min(oldest, hold.Index);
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

    [LoggerMessage(EventId = 4843,
        Message = "Delivery from {Queue} waits, because {Count} calls in a row have failed. {Problem}")]
    private partial void LogFailed(LogLevel level, QueueName queue, int count, string problem);
}

/// <summary>Keeps the checkpoint of a queue at or below an index. Safe for concurrent use.</summary>
internal sealed class CheckpointHold(long index, TimeProvider time)
{
    private long _end = long.MaxValue;

    public long Index => index;

    public bool HasEnded => time.GetTimestamp() >= Volatile.Read(ref _end);

    public void EndAfter(TimeSpan delay) =>
        Volatile.Write(ref _end, time.GetTimestamp() + (long)(delay.TotalSeconds * time.TimestampFrequency));
}
