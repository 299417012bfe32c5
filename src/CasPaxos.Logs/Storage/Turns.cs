namespace CasPaxos.Logs.Storage;

/// <summary>
/// Lets callers take turns, in the order of their calls. A semaphore promises no order, and leaves the simulator's
/// scheduler.
/// </summary>
internal sealed class Turns
{
    private Task _last = Task.CompletedTask;

    public async ValueTask<Turn> TakeAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var before = Interlocked.Exchange(ref _last, turn.Task);
        try
        {
            await WaitAsync(before).WaitAsync(cancellationToken);
            return new Turn(turn);
        }
        catch (OperationCanceledException)
        {
            _ = before.ContinueWith(_ => turn.SetResult(), TaskScheduler.Current);
            throw;
        }
    }

    /// <summary>Without this step, a wait that can be cancelled would end on the thread pool.</summary>
    private static async Task WaitAsync(Task before) => await before;

    public readonly struct Turn(TaskCompletionSource end) : IDisposable
    {
        public void Dispose() => end.SetResult();
    }
}
