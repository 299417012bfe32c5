namespace CasPaxos.Coordination;

/// <summary>
/// Locks by name. Processes take turns, and the waiters of one process are served in the order of arrival. Locks are
/// not reentrant. A holder that pauses can lose its lock without noticing, so its writes must carry
/// <see cref="LockHandle.Token"/> (docs/coordination.md).
/// </summary>
public interface IRegisterLock
{
    /// <summary>Waits for a lock without a time limit, also while no quorum answers.</summary>
    /// <param name="name">1 to 512 bytes of UTF-8.</param>
    /// <param name="options">Null for an exclusive lock.</param>
    /// <param name="cancellationToken">Leaves the queue.</param>
    /// <exception cref="ArgumentException">An argument is outside its limits. Nothing is sent.</exception>
    /// <exception cref="LockQueueFullException">The lock has too many holders and waiting processes.</exception>
    Task<LockHandle> AcquireAsync(
        string name, LockOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Acquires a lock if it becomes free in time.</summary>
    /// <param name="name">1 to 512 bytes of UTF-8.</param>
    /// <param name="wait">
    /// How long to wait: zero or more, or infinite. It also limits the wait for a quorum, but not below 1 s. With zero,
    /// the timeout of the register client does that.
    /// </param>
    /// <param name="options">Null for an exclusive lock.</param>
    /// <param name="cancellationToken">Leaves the queue.</param>
    /// <returns>
    /// Null if others have the lock. If no quorum answers, the exception of the register client is thrown instead.
    /// </returns>
    /// <inheritdoc cref="AcquireAsync" path="/exception"/>
    Task<LockHandle?> TryAcquireAsync(
        string name,
        TimeSpan wait = default,
        LockOptions? options = null,
        CancellationToken cancellationToken = default);
}
