using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Proposers;

namespace CasPaxos.Registers.Databases;

/// <summary>What a connection is for. All but upkeep serves the application, so its late answers count.</summary>
internal enum Purpose
{
    Upkeep,
    Scan,
    Read,
    Write,
}

/// <summary>
/// Keeps a pool working while its server answers late. A new connection then takes longer than any caller waits. So a
/// caller takes a connection that comes back meanwhile, and the new one goes on opening for later callers. Safe for
/// concurrent use.
/// </summary>
/// <remarks>
/// Writes go first. Providers give up when no write is answered for some seconds, and their reads wait while one is.
/// </remarks>
/// <param name="keepAsync">Gives the pool a connection that no caller has taken.</param>
internal sealed class LateConnections<T>(Func<T, Task> keepAsync)
{
    /// <summary>While connections come back faster, a new one is quick too, and the pool needs it.</summary>
    private static readonly TimeSpan SlowAfter = TimeSpan.FromMilliseconds(100);

    /// <summary>The answers of a batch of writes cause the next one within this time.</summary>
    private static readonly TimeSpan NextWriteMax = TimeSpan.FromMilliseconds(250);

    /// <summary>Such a wait and a late answer together can outlast the providers' limit for a silent quorum.</summary>
    private static readonly TimeSpan HeldUpAfter = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly List<Waiter> _waiters = [];
    private readonly LockMemory _waits = new();
    private long _returnedAt;
    private long _takenAt;
    private int _isOpening; // One at a time, or a server that wakes up would get all that have piled up.

    /// <summary>True if a caller has lately waited for a connection that a late answer had kept busy.</summary>
    public bool IsLocked => _waits.IsLocked;

    private static TimeProvider Clock => Surroundings.Clock;

    /// <summary>The time for which no connection was taken or has come back.</summary>
    private TimeSpan Silence =>
        Clock.GetElapsedTime(Math.Max(Volatile.Read(ref _takenAt), Volatile.Read(ref _returnedAt)));

    /// <summary>Takes a connection.</summary>
    /// <param name="takeAsync">Takes an idle connection, or opens one within a long time limit.</param>
    /// <param name="purpose">Upkeep gets no connection that comes back.</param>
    /// <param name="deadline">Stops waiting. The application's calls wait on while connections come back.</param>
    /// <param name="cancellationToken">Stops waiting in any case. The deadline includes it.</param>
    public async ValueTask<T> TakeAsync(
        Func<CancellationToken, ValueTask<T>> takeAsync,
        Purpose purpose,
        CancellationToken deadline,
        CancellationToken cancellationToken)
    {
        deadline.ThrowIfCancellationRequested();
#pragma warning disable CA2000 // It has no timer, and the opening may outlive this call.
        var abort = new CancellationTokenSource();
#pragma warning restore CA2000
        var taking = takeAsync(abort.Token);
        if (taking.IsCompleted)
        {
            var idle = await taking;
            Volatile.Write(ref _takenAt, Clock.GetTimestamp());
            return idle;
        }

        var opening = taking.AsTask();
        var waiter = new Waiter(purpose, Clock.GetTimestamp());
        if (purpose != Purpose.Upkeep)
        {
            lock (_gate)
            {
                _waiters.Add(waiter);
            }
        }

        Task either = Task.WhenAny(opening, waiter.Task);
        await either.WaitAsync(deadline).ConfigureAwait(Surroundings.AnyOutcome);
        while (!either.IsCompleted && purpose != Purpose.Upkeep && !cancellationToken.IsCancellationRequested
            && Deadline.SilenceMax - Silence is { Ticks: > 0 } left)
        {
            await either.WaitAsync(left, Clock, cancellationToken).ConfigureAwait(Surroundings.AnyOutcome);
        }

        lock (_gate)
        {
            _waiters.Remove(waiter);
        }

        if (opening.IsCompleted && !waiter.Task.IsCompleted)
        {
            return await opening;
        }

        Detached.Run(() => FinishAsync(opening, abort)).IgnoreFailure();
        return waiter.Task.IsCompleted ? await waiter.Task : throw new OperationCanceledException(deadline);
    }

    /// <summary>Offers a good connection that comes back. Returns true if the pool must not keep it.</summary>
    public bool TryHandOver(T connection)
    {
        lock (_gate)
        {
            var before = Interlocked.Exchange(ref _returnedAt, Clock.GetTimestamp());
            if (_waiters is not [var oldest, ..] || Clock.GetElapsedTime(Math.Min(before, oldest.Since)) < SlowAfter)
            {
                return false;
            }

            if (Clock.GetElapsedTime(oldest.Since) >= HeldUpAfter)
            {
                _waits.Note();
            }

            if (!TryGive(connection, Purpose.Write))
            {
                Detached.Run(() => GiveLaterAsync(connection)).IgnoreFailure();
            }

            return true;
        }
    }

    private async Task GiveLaterAsync(T connection)
    {
        await Task.Delay(NextWriteMax, Clock);
        if (!TryGive(connection, Purpose.Write) && !TryGive(connection, purpose: null))
        {
            await keepAsync(connection);
        }
    }

    /// <summary>Gives a connection to the oldest waiter with a purpose; null for any.</summary>
    private bool TryGive(T connection, Purpose? purpose)
    {
        lock (_gate)
        {
            var waiter = _waiters.Find(one => purpose is null || one.Purpose == purpose);
            return waiter is not null && _waiters.Remove(waiter) && waiter.TrySetResult(connection);
        }
    }

    private async Task FinishAsync(Task<T> opening, CancellationTokenSource abort)
    {
        var isOnly = Interlocked.Exchange(ref _isOpening, 1) == 0;
        try
        {
            if (!isOnly)
            {
                await Surroundings.CancelAsync(abort);
            }

            await keepAsync(await opening);
        }
        finally
        {
            if (isOnly)
            {
                Volatile.Write(ref _isOpening, 0);
            }
        }
    }

    private sealed class Waiter(Purpose purpose, long since)
        : TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public Purpose Purpose => purpose;

        public long Since => since;
    }
}
