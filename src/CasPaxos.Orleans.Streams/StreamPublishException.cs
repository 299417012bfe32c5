namespace CasPaxos.Orleans;

/// <summary>An event was not acknowledged.</summary>
[GenerateSerializer, Alias("caspaxos.StreamPublishException")]
public class StreamPublishException : OrleansException
{
    /// <summary>Creates the exception.</summary>
    public StreamPublishException(string message, bool mayBeStored)
        : base(message) => MayBeStored = mayBeStored;

    /// <summary>
    /// True if the outcome is unknown. The event may then be delivered, but never after a later event that this process
    /// publishes on its stream.
    /// </summary>
    [Id(0)]
    public bool MayBeStored { get; }
}

/// <summary>
/// An event was refused, because the backlog of its queue has reached
/// <see cref="CasPaxosStreamOptions.BacklogBytesMax"/>. Publish it again when the consumers have caught up.
/// </summary>
[GenerateSerializer, Alias("caspaxos.StreamQueueFullException")]
public sealed class StreamQueueFullException : StreamPublishException
{
    /// <summary>Creates the exception.</summary>
    public StreamQueueFullException(string message)
        : base(message, mayBeStored: false)
    {
    }
}
