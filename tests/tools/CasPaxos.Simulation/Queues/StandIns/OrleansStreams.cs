using System.Diagnostics.CodeAnalysis;
using CasPaxos.Orleans;

namespace Orleans.Streams;

internal abstract class StreamSequenceToken(long number, int place)
{
    public long SequenceNumber => number;

    public int EventIndex => place;

    protected virtual Type SequenceTokenCompatibilityDomain => GetType();
}

internal enum StreamSubscriptionStartPosition
{
    Latest,
    EarliestAvailable,
}

internal enum QueueCacheCursorMoveResultKind
{
    Success,
    NoData,
}

internal readonly record struct QueueCacheCursorMoveResult(QueueCacheCursorMoveResultKind Kind)
{
    public static QueueCacheCursorMoveResult Success => new(QueueCacheCursorMoveResultKind.Success);

    public static QueueCacheCursorMoveResult NoData => new(QueueCacheCursorMoveResultKind.NoData);
}

internal readonly record struct QueueCacheCursorResult<T>(T Cursor)
{
    public static QueueCacheCursorResult<T> FromCursor(T cursor) => new(cursor);
}

internal sealed class QueueCacheMissException(string message) : Exception(message);

internal interface IBatchContainer
{
    StreamId StreamId { get; }

    StreamSequenceToken SequenceToken { get; }

    IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>();

    bool ImportRequestContext();
}

internal interface IQueueCacheCursor : IDisposable
{
    IBatchContainer? GetCurrent(out Exception? exception);

    bool MoveNext();

    void Refresh(StreamSequenceToken token);

    void RecordDeliveryFailure();
}

internal interface IQueueCache
{
    IQueueCacheCursor GetCacheCursor(StreamId streamId, StreamSequenceToken? token);

    void AddToCache(IList<IBatchContainer> messages);

    bool TryPurgeFromCache([MaybeNullWhen(false)] out IList<IBatchContainer> purgedItems);

    bool IsUnderPressure();

    int GetMaxAddCount();
}

internal interface IQueueAdapterReceiver
{
    Task Initialize(TimeSpan timeout);

    Task MessagesDeliveredAsync(IList<IBatchContainer> messages);
}
