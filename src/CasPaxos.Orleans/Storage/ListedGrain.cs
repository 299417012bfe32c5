namespace CasPaxos.Orleans.Storage;

/// <summary>A grain that has a stored state.</summary>
public class ListedGrain
{
    /// <summary>The grain. It is the default value only if its name is very long and its register is damaged.</summary>
    public GrainId GrainId { get; init; }

    /// <summary>The ETag of the state; null if its register is damaged.</summary>
    public string? ETag { get; init; }

    /// <summary>
    /// About when the state is due for deletion if no grain uses it; null if it does not expire. A listing is no use.
    /// </summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>The text for <see cref="GrainStateQuery.After"/> that resumes behind this grain.</summary>
    public string Cursor { get; init; } = "";

    /// <summary>Why the state cannot be read; null if it can. The listing goes on after such a state.</summary>
    public Exception? Failure { get; init; }
}
