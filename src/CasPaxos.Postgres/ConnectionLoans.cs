namespace CasPaxos.Postgres;

/// <summary>
/// Counts the connections that a pool has lent. If the server takes no further one, a caller waits for one of those. So
/// a server with few connections is slower, but does not fail. Safe for concurrent use.
/// </summary>
/// <param name="isCrowded">True for the failure by which the server refuses a further connection.</param>
internal sealed class ConnectionLoans(Func<Exception, bool> isCrowded)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource? _waiters;
    private long _returns;
    private int _lent;

    /// <summary>Takes a connection. Call <see cref="Returned"/> once for it.</summary>
    /// <param name="takeAsync">Takes an idle connection, or opens one.</param>
    /// <param name="timeout">The longest wait for a connection in use. Then the server's refusal is thrown.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async ValueTask<T> TakeAsync<T>(
        Func<CancellationToken, ValueTask<T>> takeAsync, TimeSpan timeout, CancellationToken cancellationToken)
    {
        for (var began = RunningTime.OfProcess.GetTimestamp(); ;)
        {
            var returns = Volatile.Read(ref _returns);
            try
            {
                var connection = await takeAsync(cancellationToken);
                lock (_gate)
                {
                    _lent++;
                }

                return connection;
            }
            catch (Exception failure) when (isCrowded(failure))
            {
                var left = timeout - RunningTime.OfProcess.GetElapsedTime(began);
                if (left <= TimeSpan.Zero || FindReturn(returns) is not { } next)
                {
                    throw;
                }

                await next.WaitAsync(left, RunningTime.OfProcess, cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                cancellationToken.ThrowIfCancellationRequested();
            }
        }
    }

    /// <summary>Call it after a connection is idle again, or closed.</summary>
    public void Returned()
    {
        lock (_gate)
        {
            (_lent, _returns) = (_lent - 1, _returns + 1);
            _waiters?.SetResult();
            _waiters = null;
        }
    }

    /// <summary>Returns the wait for the first return after so many; null if there will be none.</summary>
    private Task? FindReturn(long returns)
    {
        lock (_gate)
        {
            return _returns != returns ? Task.CompletedTask
                : _lent == 0 ? null
                : (_waiters ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }
}
