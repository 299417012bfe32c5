using CasPaxos.Logs.Rules;

namespace CasPaxos.Logs.Storage;

/// <summary>One intended change of a root, and what is known about its requests (rule 39).</summary>
/// <param name="id">Goes into the root with the change.</param>
internal sealed class Attempt(Guid id)
{
    public Guid Id => id;

    /// <summary>Calls that repeat the change take turns.</summary>
    public Turns Turns { get; } = new();

    /// <summary>The request that was sent, and may be applied; null if none may.</summary>
    public Request? InDoubt { get; set; }

    /// <summary>The root that the change has made; null until it is known to be applied.</summary>
    public LogRoot? Made { get; set; }

    /// <summary>A compare-and-swap of the root, or its deletion.</summary>
    /// <param name="Expected">The ETag of the root.</param>
    /// <param name="Root">The new root, or the one to delete.</param>
    /// <param name="Deletes">True for a deletion.</param>
    public sealed record Request(ETag Expected, LogRoot Root, bool Deletes = false);
}

/// <summary>What a change wants to do with a root. Closed hierarchy.</summary>
internal closed record Step
{
    /// <summary>Nothing to do, or the condition of the change is not met.</summary>
    public sealed record Keep : Step;

    /// <summary>The caller may not change this root.</summary>
    public sealed record Fail(Exception Failure) : Step;

    /// <summary>A new root.</summary>
    public sealed record Write(LogRoot Root) : Step;

    /// <summary>No root any more.</summary>
    public sealed record Delete : Step;
}

/// <summary>Tells whether a request was applied, when the current root no longer lists its id.</summary>
/// <returns>Null if nobody can tell any more.</returns>
internal delegate Task<bool?> Recall(LogRoot sent, LogRoot? now);
