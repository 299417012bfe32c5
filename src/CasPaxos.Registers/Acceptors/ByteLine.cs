namespace CasPaxos.Registers.Acceptors;

/// <summary>A semaphore of bytes, which serves its callers in order. Safe for concurrent use.</summary>
/// <param name="most">
/// The limit for all holders together, and again for the waiters that may be refused. A single one always fits.
/// </param>
/// <param name="lateAfter">The newest waiter goes first while it came so long after the oldest; null for never.</param>
internal sealed class ByteLine(long most, TimeSpan? lateAfter = null)
{
    private readonly Lock _gate = new();
    private readonly LinkedList<Waiter> _waiters = [];
    private long _held;
    private long _waitingBytes;
    private int _waiting; // The length of the line, for those who do not hold the gate.

    public long HeldBytes => Volatile.Read(ref _held);

    /// <summary>Takes bytes if they fit, and nobody waits.</summary>
    public bool TryTake(long bytes) => Volatile.Read(ref _waiting) == 0 && TryAdd(bytes);

    /// <summary>Takes bytes that are in use already, whether or not they fit.</summary>
    public void Take(long bytes) => Interlocked.Add(ref _held, bytes);

    /// <summary>Waits until the bytes fit, and takes them.</summary>
    /// <param name="bytes">The size.</param>
    /// <param name="mayBeRefused">True to fail at once if too many such bytes wait.</param>
    /// <param name="timeout">The longest wait.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>False if nothing was taken.</returns>
    public async Task<bool> WaitAsync(
        long bytes, bool mayBeRefused, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
    {
        var waiter = new LinkedListNode<Waiter>(new(bytes, time.GetElapsedTime(startingTimestamp: 0)));
        var counted = mayBeRefused ? bytes : 0;
        lock (_gate)
        {
            if (mayBeRefused && _waitingBytes > 0 && _waitingBytes + bytes > most)
            {
                return false;
            }

            _waitingBytes += counted;
            _waiters.AddLast(waiter);
            Interlocked.Increment(ref _waiting);
            ServeWaiters(); // A release may have missed this waiter.
        }

        await waiter.Value.Task.WaitAsync(timeout > TimeSpan.Zero ? timeout : TimeSpan.Zero, time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | Surroundings.AnyThread);
        lock (_gate)
        {
            _waitingBytes -= counted;
            if (waiter.List is null)
            {
                return true;
            }

            Remove(waiter);
            ServeWaiters(); // A smaller one may fit.
            return false;
        }
    }

    /// <summary>Call it once for all that was taken.</summary>
    public void Release(long bytes)
    {
        Invariant.Holds(Interlocked.Add(ref _held, -bytes) >= 0, "a call gives back only the memory that it has got");
        if (Volatile.Read(ref _waiting) > 0)
        {
            lock (_gate)
            {
                ServeWaiters();
            }
        }
    }

    private bool TryAdd(long bytes)
    {
        while (Volatile.Read(ref _held) is var held && (held == 0 || held + bytes <= most))
        {
            if (Interlocked.CompareExchange(ref _held, held + bytes, held) == held)
            {
                return true;
            }
        }

        return false;
    }

    private void ServeWaiters()
    {
        while (FindNext() is { } next && TryAdd(next.Value.Bytes))
        {
            Remove(next);
            next.Value.SetResult();
        }
    }

    private LinkedListNode<Waiter>? FindNext() =>
        _waiters.Last?.Value.Since - _waiters.First?.Value.Since >= lateAfter ? _waiters.Last : _waiters.First;

    private void Remove(LinkedListNode<Waiter> waiter)
    {
        _waiters.Remove(waiter);
        Interlocked.Decrement(ref _waiting);
    }

    private sealed class Waiter(long bytes, TimeSpan since)
        : TaskCompletionSource(Surroundings.AsynchronousContinuations)
    {
        public long Bytes => bytes;

        public TimeSpan Since => since;
    }
}
