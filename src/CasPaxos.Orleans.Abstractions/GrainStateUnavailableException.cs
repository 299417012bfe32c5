namespace CasPaxos.Orleans;

/// <summary>
/// A grain's state could not be read, written or cleared, because no quorum of the databases answered in time. Nothing
/// was changed, and nothing will be. The state object in memory and its ETag are unchanged. Try again later.
/// </summary>
[GenerateSerializer, Alias("caspaxos.GrainStateUnavailableException")]
public sealed class GrainStateUnavailableException : OrleansException
{
    /// <summary>Creates the exception.</summary>
    public GrainStateUnavailableException(string message)
        : base(message)
    {
    }

    /// <summary>The stack trace; null for an activation that was refused in an overload.</summary>
    /// <remarks>
    /// Orleans logs each failed activation four times. With stack traces, a refusal would take more CPU time than an
    /// answer, and the silo would soon do nothing else.
    /// </remarks>
    public override string? StackTrace => IsOverload ? null : base.StackTrace;

    [Id(0)]
    internal bool IsOverload { get; init; }
}
