using Microsoft.EntityFrameworkCore;

namespace CasPaxos.Orleans;

/// <summary>
/// Tables on this silo with rows from the grains of the whole cluster. They follow the grains a little later, and show
/// no single moment across them. Safe for concurrent use.
/// </summary>
/// <typeparam name="TContext">The context that was given to <c>AddCasPaxosView</c>.</typeparam>
public interface IGrainView<TContext>
    where TContext : DbContext
{
    /// <summary>
    /// Returns a read-only context. Dispose of it soon, because an open query keeps the file growing.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting. After the silo's start, the view must first catch up.</param>
    Task<TContext> OpenAsync(CancellationToken cancellationToken = default);

    /// <summary>Waits until the view has every write that was acknowledged before this call.</summary>
    /// <param name="cancellationToken">Stops waiting. Without a quorum, nothing else does.</param>
    /// <returns>The number of states and event logs that could not be mapped, and so may lack rows.</returns>
    Task<int> CatchUpAsync(CancellationToken cancellationToken = default);
}
