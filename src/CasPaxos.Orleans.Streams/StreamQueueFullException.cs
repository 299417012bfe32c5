namespace CasPaxos.Orleans;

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
