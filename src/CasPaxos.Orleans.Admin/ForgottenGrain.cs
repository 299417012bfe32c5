namespace CasPaxos.Orleans.Admin;

/// <summary>What was deleted of a grain, or would be deleted.</summary>
public sealed class ForgottenGrain
{
    /// <summary>Names for people, such as <c>state basket</c>; none if the grain had stored nothing.</summary>
    public IReadOnlyList<string> Deleted { get; init; } = [];

    /// <summary>A sentence for each reason why data of the grain may be left; none if it is forgotten.</summary>
    public IReadOnlyList<string> Remains { get; init; } = [];

    /// <summary>A sentence for each transactional state that no silo could check for unfinished transactions.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>A sentence for each place that forgetting does not reach, such as backups and undo files.</summary>
    public IReadOnlyList<string> Copies { get; init; } = [];

    /// <summary>Until when the continuous backup holds the data; null if there is none, or it does not say.</summary>
    public DateTimeOffset? BackupsUntil { get; init; }
}
