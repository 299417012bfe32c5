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
