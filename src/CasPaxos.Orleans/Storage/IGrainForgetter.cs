namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Deletes all that CASPaxos providers have stored for a grain. A service of every silo that has the register service.
/// </summary>
public interface IGrainForgetter
{
    /// <summary>Lists what <see cref="ForgetAsync"/> would delete. It changes nothing, and disturbs no grain.</summary>
    /// <param name="grain">The grain, in the service of this silo.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="InvalidOperationException">Its data is still only in the source of a move.</exception>
    Task<ForgetResult> PreviewAsync(GrainId grain, CancellationToken cancellationToken = default);

    /// <summary>
    /// Deactivates a grain on all silos, and deletes its states, events, durable collections and reminders. The grain
    /// is not activated. This takes a few seconds. After a failure or a cancellation, call it again.
    /// </summary>
    /// <param name="grain">The grain, in the service of this silo.</param>
    /// <param name="cancellationToken">Stops the work, of which a part may be done.</param>
    /// <exception cref="InvalidOperationException">
    /// Its data is still only in the source of a move, other grains have not confirmed a transaction that it has
    /// coordinated, or the grain itself is the caller.
    /// </exception>
    Task<ForgetResult> ForgetAsync(GrainId grain, CancellationToken cancellationToken = default);

    /// <summary>
    /// Makes every node overwrite what its files keep of any data that was deleted or replaced before this call. It
    /// reads all of each node's files, so call it once after many deletions. It waits for nodes that are down.
    /// </summary>
    /// <param name="progress">Learns what the purge does or waits for.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>A sentence for each store that may still have such data; none if the purge is complete.</returns>
    Task<IReadOnlyList<string>> PurgeAsync(
        IProgress<string>? progress = null, CancellationToken cancellationToken = default);
}
