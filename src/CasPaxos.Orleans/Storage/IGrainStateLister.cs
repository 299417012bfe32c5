namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Lists the stored states of a grain type, without activating grains. A service of every silo that has a CASPaxos
/// grain storage.
/// </summary>
/// <remarks>
/// A listing is no snapshot. A state that exists during the whole listing is returned exactly once, with a value that
/// it had at some moment of the listing. Cleared states are left out. The order is that of the register keys, with very
/// long names last. Only one page is in memory at a time. All methods throw <see cref="ArgumentException"/> for an
/// invalid query, and <see cref="InvalidOperationException"/> during a move, unless the query has
/// <see cref="GrainStateQuery.AllowIncomplete"/>.
/// </remarks>
public interface IGrainStateLister
{
    /// <summary>Lists the grains that have the state. Nothing is deserialized.</summary>
    IAsyncEnumerable<ListedGrain> ListIdsAsync(GrainStateQuery query, CancellationToken cancellationToken = default);

    /// <summary>Lists the grains with their states, including those that cannot be read.</summary>
    /// <typeparam name="TState">The type that the grains declare for this state.</typeparam>
    IAsyncEnumerable<ListedGrainState<TState>> ListAsync<TState>(
        GrainStateQuery query, CancellationToken cancellationToken = default);

    /// <summary>Returns the next <see cref="GrainStateQuery.PageSize"/> states, or the rest.</summary>
    /// <typeparam name="TState">The type that the grains declare for this state.</typeparam>
    Task<GrainStatePage<TState>> ListPageAsync<TState>(
        GrainStateQuery query, CancellationToken cancellationToken = default);
}
