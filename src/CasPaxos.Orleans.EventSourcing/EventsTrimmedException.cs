namespace CasPaxos.Orleans;

/// <summary>
/// A journaled grain has asked for events that were trimmed. Its state is whole, and the grain stays active.
/// </summary>
[GenerateSerializer, Alias("caspaxos.EventsTrimmedException")]
public sealed class EventsTrimmedException : OrleansException
{
    /// <summary>Creates the exception.</summary>
    public EventsTrimmedException(string message, int firstVersion)
        : base(message) => FirstVersion = firstVersion;

    /// <summary>The lowest version from which events could be retrieved. A later trim raises it.</summary>
    [Id(0)]
    public int FirstVersion { get; }
}
