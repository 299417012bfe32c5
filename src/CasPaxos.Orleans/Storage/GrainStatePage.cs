namespace CasPaxos.Orleans.Storage;

/// <summary>A page of a listing of grain states.</summary>
/// <typeparam name="TState">The type of the states.</typeparam>
public sealed class GrainStatePage<TState>
{
    /// <summary>The states. Only the last page has fewer than <see cref="GrainStateQuery.PageSize"/>.</summary>
    public IReadOnlyList<ListedGrainState<TState>> States { get; init; } = [];

    /// <summary>The <see cref="GrainStateQuery.After"/> of the next page; null if this is the last one.</summary>
    public string? Next { get; init; }
}
