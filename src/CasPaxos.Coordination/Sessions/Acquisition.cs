using CasPaxos.Locks;

namespace CasPaxos.Coordination.Sessions;

/// <summary>
/// One call that acquires a lock (rule 28). Each of its attempts has a new entry in the queue. They run apart from the
/// caller, so that the call ends on time even if a request hangs.
/// </summary>
/// <param name="context">The locks of the coordinator.</param>
/// <param name="name">The lock.</param>
/// <param name="waiter">How the caller wants it.</param>
/// <param name="newClaim">Returns the claim for an attempt.</param>
internal sealed class Acquisition(LockContext context, string name, LocalQueue.Waiter waiter, Func<Claim> newClaim)
{
    /// <summary>Attempts after the wait. One is not enough, since it may find and remove dead holders.</summary>
    private const int LateAttemptsMax = 8;

    /// <summary>The time that a request gets at least. Otherwise a very short wait could not get a free lock.</summary>
    private static readonly TimeSpan AnswerTime = TimeSpan.FromSeconds(1);

    private readonly ProcessContext _process = context.Process;
    private readonly RegisterKey _key = CoordinationKeys.OfLock(name);
    private readonly Signal _ended = new(context.Process.Time);
    private readonly TimeSpan _began = context.Process.Now;
    private readonly long _runsSince = RunningTime.Of(context.Process.Time).GetTimestamp();
    private LocalQueue _queue = null!;
    private TimeSpan _deadline;
    private long _answeredAt = context.Process.Now.Ticks;
    private long _stallsAtAnswer;
    private volatile Exception? _failure;

    /// <returns>Null if others had the lock until the wait was over.</returns>
    public async Task<LockHandle?> RunAsync(TimeSpan wait, CancellationToken stop)
    {
        waiter.Options.Validate();
        var isEndless = wait == Timeout.InfiniteTimeSpan || wait > TimeSpan.MaxValue / 2;
        ArgumentOutOfRangeException.ThrowIfLessThan(isEndless ? default : wait, TimeSpan.Zero, nameof(wait));
        ThrowIfEnded(stop);
        _deadline = isEndless ? TimeSpan.MaxValue : _began + wait;
        _queue = context.Enter(name, waiter, waits: wait != TimeSpan.Zero);
        var end = CancellationTokenSource.CreateLinkedTokenSource(stop, context.Closed);
        var work = _process.Run(() => WorkAsync(end.Token));
        await WaitAsync(hasLimit: !isEndless && wait > TimeSpan.Zero, end.Token);
        var handle = _ended.Count > 0 ? await FinishAsync(work, end, stop) : GiveUp(work, end, stop);
        _process.Telemetry.Waited.Active.Record((_process.Now - _began).TotalSeconds);
        return handle;
    }

    /// <summary>Waits for the work, as long as the caller allows.</summary>
    private async Task WaitAsync(bool hasLimit, CancellationToken end)
    {
        while (_ended.Count == 0 && !end.IsCancellationRequested
            && (hasLimit ? FindLimit() : TimeSpan.MaxValue) - _process.Now is var left && left > TimeSpan.Zero)
        {
            await _ended.WaitAsync(seen: 0, left, end);
        }

        if (end.IsCancellationRequested)
        {
            await _ended.WaitAsync(seen: 0, ProcessContext.CleanUpTime, CancellationToken.None);
        }
    }

    private TimeSpan FindLimit()
    {
        var heardAt = Math.Max(Volatile.Read(ref _answeredAt), TimeSpans.Min(_queue.GrantedAt, _deadline).Ticks);
        return _process.Now < _deadline ? _deadline
            : _queue.IsBusy ? _deadline + ProcessContext.CleanUpTime
            : TimeSpan.FromTicks(heardAt) + AnswerTime + MeasureStalls() - new TimeSpan(_stallsAtAnswer);
    }

    /// <summary>The caller's wait is real time. But a pause of this process is no silence of the registers.</summary>
    private TimeSpan MeasureStalls() => RunningTime.Of(_process.Time) is var running && running != _process.Time
        ? _process.Now - _began - running.GetElapsedTime(_runsSince)
        : TimeSpan.Zero;

    private async Task<LockHandle?> FinishAsync(
        Task<LockHandle?> work, CancellationTokenSource end, CancellationToken stop)
    {
        using (end)
        {
            await ProcessContext.IgnoreFailureAsync(work);
            if (work.IsCanceled)
            {
                ThrowIfEnded(stop);
            }

            return await work;
        }
    }

    /// <summary>Leaves the work to the background, which releases a lock that comes too late.</summary>
    private LockHandle? GiveUp(Task<LockHandle?> work, CancellationTokenSource end, CancellationToken stop)
    {
        _ = _process.Start(async () =>
        {
            using (end)
            {
                end.Cancel();
                await ProcessContext.IgnoreFailureAsync(work);
                var late = work.IsCompletedSuccessfully ? await work : null;
                await (late?.ReleaseAsync() ?? Task.CompletedTask);
            }
        });
        ThrowIfEnded(stop);
        return _queue.IsBusy ? null : throw Unavailable($"No answer came within the wait. {_failure?.Message}");
    }

    private async Task<LockHandle?> WorkAsync(CancellationToken stop)
    {
        var handle = default(LockHandle);
        try
        {
            var passed = await _queue.WaitAsync(waiter, _deadline, stop);
            if (waiter is { Node: not null, IsAdmitted: false } && _queue.IsBusy)
            {
                stop.ThrowIfCancellationRequested();
                return null; // Earlier callers of this process still wait, so the register has nothing to add.
            }

            return handle = await RepeatAsync(passed, stop);
        }
        finally
        {
            _queue.Exit(waiter, handle);
            _ended.Raise();
        }
    }

    private async Task<LockHandle?> RepeatAsync(Attempt? passed, CancellationToken stop)
    {
        for (var late = 0; late < LateAttemptsMax; passed = null)
        {
            late += _process.Now < _deadline ? 0 : 1;
            try
            {
                if (await AttemptAsync(passed, stop) is var (handle, isBusy) && (handle is not null || isBusy))
                {
                    return handle;
                }
            }
            catch (Exception failure) when (ProcessContext.IsTransient(failure))
            {
                (_failure, _queue.IsBusy) = (failure, false);
                if (_process.Now >= _deadline)
                {
                    throw;
                }

                await _process.PauseAsync(ProcessContext.RetryDelay, stop);
            }
        }

        throw Unavailable("Too few replicas answered in time to keep a session alive.");
    }

    private async Task<(LockHandle? Handle, bool IsBusy)> AttemptAsync(Attempt? attempt, CancellationToken stop)
    {
        var handle = default(LockHandle);
        try
        {
            var refusal = attempt is null ? await context.Joins.RunAsync(_key, JoinAsync, stop) : null;
            NoteAnswer();
            if (refusal is not null)
            {
                var isBusy = !await context.Observer.EvictAsync(_key, LockQueue.Read(attempt!.State), stop);
                NoteAnswer();
                return isBusy && refusal == RefusalReason.TooLarge
                    ? throw new LockQueueFullException(name)
                    : (null, isBusy);
            }

            var (version, wait) = (attempt!.GrantedAtOnce, new GrantWait(context, _queue, attempt, _deadline));
            if (version is null)
            {
                _queue.Block(waiter);
                version = await wait.RunAsync(stop);
            }

            stop.ThrowIfCancellationRequested();
            handle = version is { } granted && attempt.Claim.IsValid
                ? new LockHandle(_process, name, _queue, attempt, waiter.IsExclusive ? granted : null)
                : null;
            return (handle, wait.IsBusy);
        }
        finally
        {
            await (handle is null && attempt is not null ? attempt.AbandonAsync() : Task.CompletedTask);
        }

        async Task<RefusalReason?> JoinAsync()
        {
            attempt = new Attempt(context, _key, newClaim(), waiter.Options);
            if (await attempt.Claim.Session.OpenAsync(stop))
            {
                NoteAnswer();
            }

            return await attempt.JoinAsync(waits: _process.Now < _deadline);
        }
    }

    private void NoteAnswer()
    {
        Volatile.Write(ref _answeredAt, _process.Now.Ticks);
        Volatile.Write(ref _stallsAtAnswer, MeasureStalls().Ticks);
    }

    private void ThrowIfEnded(CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        ObjectDisposedException.ThrowIf(context.Closed.IsCancellationRequested, typeof(Coordinator));
    }

    private Exception Unavailable(string reason) =>
        _process.Registers.ToException(_key, new Outcome.Unavailable(reason.TrimEnd()));
}
