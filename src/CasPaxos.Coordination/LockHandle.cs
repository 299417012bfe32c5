using CasPaxos.Coordination.Sessions;

namespace CasPaxos.Coordination;

/// <summary>A lock that was acquired. Disposing releases it. Safe for concurrent use.</summary>
public sealed class LockHandle : IAsyncDisposable
{
    private readonly Claim _claim;
    private readonly FencingToken? _token;
    private readonly Lazy<Task<bool>> _release;
    private volatile bool _isReleased;

    internal LockHandle(ProcessContext process, string name, LocalQueue queue, Attempt attempt, long? number)
    {
        (Name, _claim, _token) = (name, attempt.Claim, number is { } granted ? new FencingToken(name, granted) : null);
        _release = new(() =>
        {
            var successor = queue.Release(this);
            return process.Run(() => attempt.ReleaseAsync(successor));
        });
    }

    /// <summary>The name of the lock.</summary>
    public string Name { get; }

    /// <summary>The session that keeps the lock alive, as operators see it.</summary>
    public string SessionId => _claim.Session.Id;

    /// <summary>False for a reader, and for one of several holders of a semaphore.</summary>
    public bool IsExclusive => _token is not null;

    /// <summary>Greater than the token of every earlier holder. In an election, its number is the term.</summary>
    /// <exception cref="InvalidOperationException">The lock is not held exclusively.</exception>
    public FencingToken Token => _token ?? throw new InvalidOperationException(
        $"Lock '{Name}' is shared, so it has no fencing token. The token of one holder would exclude the others.");

    /// <summary>
    /// Cancelled when this process learns that it may have lost the lock: its heartbeats have failed for too long, or
    /// an operator has intervened. A release does not cancel it.
    /// </summary>
    public CancellationToken Lost => _claim.Lost;

    /// <summary>
    /// True if the lock is still held, by the clock of this process. The process may pause right after the check.
    /// </summary>
    public bool IsHeld => !_isReleased && _claim.IsValid;

    /// <summary>
    /// Releases the lock. Further calls return the same result, and never affect a later holder. If no quorum answers,
    /// the next heartbeat or the end of the session frees the lock. Does not throw.
    /// </summary>
    /// <returns>False if the lock had been lost.</returns>
    public Task<bool> ReleaseAsync()
    {
        _isReleased = true;
        return _release.Value;
    }

    /// <summary>Calls <see cref="ReleaseAsync"/>.</summary>
    public ValueTask DisposeAsync() => new(ReleaseAsync());
}
