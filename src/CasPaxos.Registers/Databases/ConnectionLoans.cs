namespace CasPaxos.Registers.Databases;

/// <summary>
/// Counts the connections that a pool has lent. If the server takes no further one, callers share those for a while. So
/// a server with few connections is slower, but does not fail. Safe for concurrent use.
/// </summary>
/// <remarks>
/// Npgsql closes all connections of its pool after such a refusal. So callers do not ask for more during that while,
/// and ask again after a pause, in which the server frees the places of the closed ones.
/// </remarks>
/// <param name="isCrowded">True for the failure by which the server refuses a further connection.</param>
internal sealed class ConnectionLoans(Func<Exception, bool> isCrowded)
{
    /// <summary>How long a refusal limits the pool, and how long a returned connection shows that it had one.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    private readonly Lock _gate = new();
    private readonly long _start = RunningTime.OfProcess.GetTimestamp();
    private TaskCompletionSource? _waiters;
    private int _users; // Those who have a connection, or are taking one.
    private int _limit;
    private TimeSpan _limitedUntil;
    private TimeSpan _servedUntil;

    private TimeSpan Now => RunningTime.OfProcess.GetElapsedTime(_start);

    /// <summary>Takes a connection. Call <see cref="Returned"/> once for it.</summary>
    /// <param name="takeAsync">Takes an idle connection, or opens one.</param>
    /// <param name="timeout">The longest wait for a connection in use. Then the server's refusal is thrown.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async ValueTask<T> TakeAsync<T>(
        Func<CancellationToken, ValueTask<T>> takeAsync, TimeSpan timeout, CancellationToken cancellationToken)
    {
        for (var began = Now; ;)
        {
            var isLate = Now - began >= timeout;
            if (Enter(ignoresLimit: isLate) is { } returned)
            {
                await returned.WaitAsync(Pause, cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                cancellationToken.ThrowIfCancellationRequested();
                continue;
            }

            try
            {
                return await takeAsync(cancellationToken);
            }
            catch (Exception failure)
            {
                if (!EndAttempt(isRefused: isCrowded(failure)) || isLate)
                {
                    throw;
                }
            }

            await Task.Delay(Pause, cancellationToken);
        }
    }

    /// <summary>Call it after a connection is idle again, or closed.</summary>
    public void Returned()
    {
        lock (_gate)
        {
            (_users, _servedUntil) = (_users - 1, Now + Memory);
            _waiters?.SetResult();
            _waiters = null;
        }
    }

    /// <summary>Counts a user and returns null; or returns the wait for the next connection that comes back.</summary>
    private Task? Enter(bool ignoresLimit)
    {
        lock (_gate)
        {
            if (!ignoresLimit && _users >= _limit && Now < _limitedUntil)
            {
                return (_waiters ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            _users++;
            return null;
        }
    }

    /// <summary>Ends an attempt without a connection. Returns true if another attempt may get one.</summary>
    private bool EndAttempt(bool isRefused)
    {
        lock (_gate)
        {
            _users--;
            var now = Now;
            if (isRefused)
            {
                (_limit, _limitedUntil) = (Math.Max(1, _users), now + Memory);
            }

            return isRefused && (_users > 0 || now < _servedUntil);
        }
    }
}
