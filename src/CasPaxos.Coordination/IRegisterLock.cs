using CasPaxos.Locks;

namespace CasPaxos.Coordination;

/// <summary>
/// Locks by name. They are granted in the order of arrival, and are not reentrant. A holder that pauses can lose its
/// lock without noticing, so its writes must carry <see cref="LockHandle.Token"/> (docs/coordination.md).
/// </summary>
public interface IRegisterLock
{
    /// <summary>Waits for a lock without a time limit, also while no quorum answers.</summary>
    /// <param name="name">1 to 512 bytes of UTF-8.</param>
    /// <param name="options">Null for an exclusive lock.</param>
    /// <param name="cancellationToken">Leaves the queue.</param>
    /// <exception cref="ArgumentException">An argument is outside its limits. Nothing is sent.</exception>
    /// <exception cref="LockQueueFullException">The lock has too many holders and waiters.</exception>
    Task<LockHandle> AcquireAsync(
        string name, LockOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Acquires a lock if it becomes free in time.</summary>
    /// <param name="name">1 to 512 bytes of UTF-8.</param>
    /// <param name="wait">How long to wait for others: zero or more, or infinite.</param>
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

/// <summary>How a caller wants to hold a lock.</summary>
public sealed record LockOptions
{
    private const int ValueLengthMax = 512;

    /// <summary>For the readers of a reader-writer lock. Its writers acquire the same name exclusively.</summary>
    public static LockOptions Shared { get; } = new() { HoldersMax = LockQueue.EntriesMax };

    /// <summary>
    /// The most holders at a time. Above 1, the lock is a semaphore. If holders differ, the smallest number applies.
    /// Default 1; 1 to 1,024.
    /// </summary>
    public int HoldersMax { get; init; } = 1;

    /// <summary>What observers see beside the owner. Default null; at most 512 characters.</summary>
    public string? Value { get; init; }

    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(HoldersMax, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(HoldersMax, LockQueue.EntriesMax);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Value?.Length ?? 0, ValueLengthMax, "Value.Length");
    }
}

/// <summary>A lock has no room for another holder or waiter.</summary>
public sealed class LockQueueFullException(string name) : InvalidOperationException(
    $"The queue of lock '{name}' is full. It takes {LockQueue.EntriesMax} holders and waiters, if they fit into one " +
    "value. Try again later.");
