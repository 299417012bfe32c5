using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>What <see cref="AgentCalls"/> has seen of the calls that deliver a batch.</summary>
internal sealed class Delivery(StreamCursor cursor)
{
    public StreamCursor Cursor => cursor;

    public bool HasSucceeded { get; set; }

    /// <summary>True if the cursor has given the batch up. Other threads read it.</summary>
    public bool IsOver { get; set; }

    public (GrainId Consumer, Exception Error)? Failure { get; set; }

    /// <summary>The timestamp of the first call.</summary>
    public long? SentAt { get; set; }

    /// <summary>True if an unreachable silo may have caused one of its failures.</summary>
    public bool IsExcused { get; set; }

    /// <summary>Returns the batches that the agent means when it reports a failure.</summary>
    public static List<EventBatch> FindFailed(List<EventBatch> handedOut)
    {
        // Combined batches may include some that a stream filter has left out. Those have no failure.
        var wasObserved = handedOut.Exists(static batch => batch.Delivery.Failure is not null);
        return handedOut.FindAll(batch =>
            !batch.Delivery.HasSucceeded && (!wasObserved || batch.Delivery.Failure is not null));
    }
}

/// <summary>Makes the pulling agent run the cursors of a stream. It is never delivered itself.</summary>
internal sealed class Arrival(StreamId stream, long index) : IBatchContainer
{
    public StreamId StreamId => stream;

    public StreamSequenceToken SequenceToken => new QueueToken(index, 0, TokenKind.Arrived);

    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>() => [];

    public bool ImportRequestContext() => false;
}
