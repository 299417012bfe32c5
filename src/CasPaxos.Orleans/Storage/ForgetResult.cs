namespace CasPaxos.Orleans.Storage;

/// <summary>What <see cref="IGrainForgetter"/> has deleted of a grain, or would delete.</summary>
public sealed class ForgetResult
{
    /// <summary>Names for people, such as <c>state basket</c>, <c>events</c> and <c>reminder pay</c>.</summary>
    public IReadOnlyList<string> Deleted { get; init; } = [];

    /// <summary>A sentence for each reason why data of the grain may be left; none if it is forgotten.</summary>
    public IReadOnlyList<string> Remains { get; init; } = [];

    /// <summary>A sentence for each transactional state that no silo could check for unfinished transactions.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>A sentence for each place that forgetting does not reach, such as backups and undo files.</summary>
    public IReadOnlyList<string> Copies { get; init; } = [];
}
