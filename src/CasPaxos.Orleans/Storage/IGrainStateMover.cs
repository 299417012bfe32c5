namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Copies the states that no grain has used from the source of a move into the registers. Orleans' storages cannot be
/// listed, so the application supplies the grain ids. A service of every silo that has a CASPaxos grain storage.
/// </summary>
public interface IGrainStateMover
{
    /// <summary>
    /// Copies one state of each grain, unless it has a register already. No grain is activated, and active grains are
    /// not disturbed. After an interruption or a failure, run the job again.
    /// </summary>
    /// <typeparam name="TState">The type that the grains declare for this state.</typeparam>
    /// <param name="job">
    /// The name under which <c>caspaxos move-in status</c> shows the counts; 1 to 100 characters. No silo starts in
    /// <see cref="MovePhase.Done"/> until the latest run of every job has finished without failures. A job that finds
    /// no state in the source needs <c>caspaxos move-in confirm-empty</c>.
    /// </param>
    /// <param name="stateName">The name in <c>[PersistentState]</c>; <c>state</c> for a <c>Grain&lt;T&gt;</c>.</param>
    /// <param name="grains">The grains. Duplicates and grains without a state do no harm.</param>
    /// <param name="storageName">The name of the storage in registers; null for the default storage.</param>
    /// <param name="cancellationToken">Interrupts the job.</param>
    /// <exception cref="InvalidOperationException">The storage is not in <see cref="MovePhase.Move"/>.</exception>
    /// <exception cref="AggregateException">
    /// States could not be copied, or would lose a field; each inner exception names one. The job goes on until 100
    /// have failed.
    /// </exception>
    Task<GrainStateCopyResult> CopyAsync<TState>(
        string job,
        string stateName,
        IAsyncEnumerable<GrainId> grains,
        string? storageName = null,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Does the same for the subscriptions and producers of streams. Orleans keeps them in grains of its own, whose
    /// type of state is not public.
    /// </summary>
    /// <param name="job">The name of the job, as for <see cref="CopyAsync"/>.</param>
    /// <param name="streams">Each stream as <c>$"{providerName}/{streamId}"</c>.</param>
    /// <param name="storageName">
    /// The name of the storage in registers. If a storage has the name of the stream provider, Orleans uses that one.
    /// </param>
    /// <param name="cancellationToken">Interrupts the job.</param>
    /// <exception cref="InvalidOperationException">
    /// The storage is not in <see cref="MovePhase.Move"/>, or the application has no streams.
    /// </exception>
    /// <exception cref="ArgumentException">A stream does not have this form.</exception>
    /// <exception cref="AggregateException">See <see cref="CopyAsync"/>.</exception>
    Task<GrainStateCopyResult> CopySubscriptionsAsync(
        string job,
        IAsyncEnumerable<string> streams,
        string storageName = "PubSubStore",
        CancellationToken cancellationToken = default);
}
