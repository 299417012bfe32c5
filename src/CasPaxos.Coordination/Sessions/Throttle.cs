namespace CasPaxos.Coordination.Sessions;

/// <summary>
/// Limits the requests that locks have in flight, so that heartbeats never queue behind thousands of them. The others
/// wait in order. Safe for concurrent use.
/// </summary>
internal sealed class Throttle(ProcessContext process)
{
    private const int RunningMax = 128;

    private readonly Lock _gate = new();
    private readonly LinkedList<TaskCompletionSource<bool>> _waiting = [];
    private int _running;
    private long _answers;

    /// <summary>Runs requests for a register when there is room. If no quorum answers meanwhile, it throws.</summary>
    public async Task<T> RunAsync<T>(RegisterKey key, Func<Task<T>> request, CancellationToken stop)
    {
        if (!await EnterAsync(stop))
        {
            stop.ThrowIfCancellationRequested();
            throw process.Registers.ToException(
                key, new Outcome.Unavailable("No quorum answered the earlier requests of this process."));
        }

        var (answers, isOutage) = (Volatile.Read(ref _answers), false);
        try
        {
            stop.ThrowIfCancellationRequested();
            var result = await request();
            Interlocked.Increment(ref _answers);
            return result;
        }
        catch (Exception failure) when (ProcessContext.IsTransient(failure))
        {
            isOutage = Volatile.Read(ref _answers) == answers;
            throw;
        }
        finally
        {
            Exit(isOutage);
        }
    }

    private async Task<bool> EnterAsync(CancellationToken stop)
    {
        LinkedListNode<TaskCompletionSource<bool>> turn;
        lock (_gate)
        {
            if (_running < RunningMax)
            {
                _running++;
                return true;
            }

            turn = _waiting.AddLast(new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously));
        }

        using (stop.UnsafeRegister(_ => Answer(turn, mayRun: false), state: null))
        {
            return await turn.Value.Task;
        }
    }

    private void Exit(bool isOutage)
    {
        lock (_gate)
        {
            // Otherwise the last in the queue would wait for the timeouts of all before it.
            while (isOutage && _waiting.First is { } refused)
            {
                Answer(refused, mayRun: false);
            }

            if (_waiting.First is { } next)
            {
                Answer(next, mayRun: true);
            }
            else
            {
                _running--;
            }
        }
    }

    private void Answer(LinkedListNode<TaskCompletionSource<bool>> turn, bool mayRun)
    {
        lock (_gate)
        {
            turn.List?.Remove(turn);
            turn.Value.TrySetResult(mayRun);
        }
    }
}
