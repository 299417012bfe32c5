using System.Diagnostics;

namespace CasPaxos.Sqlite.Reading;

/// <summary>
/// Lets a spool be filled only while its scan waits. So the two do not compete for the disk, and the spool rests
/// whenever the scan's job does. Safe for concurrent use.
/// </summary>
/// <param name="idleMax">After so long without a turn, the scan counts as abandoned.</param>
internal sealed class SpoolTurns(TimeSpan idleMax)
{
    private readonly TaskCompletionSource _end = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Turn _turn = new(Stopwatch.GetTimestamp(), TimeSpan.Zero);

    /// <summary>Gives the spool a time, and waits for its end.</summary>
    public async Task GiveAsync(TimeSpan time)
    {
        if (_turn.Left < time)
        {
            Interlocked.Exchange(ref _turn, new(Stopwatch.GetTimestamp(), time)).Next.SetResult();
        }

        await _end.Task.WaitAsync(time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Blocks until the spool may read.</summary>
    /// <exception cref="OperationCanceledException">The spool is dropped, or its scan was abandoned.</exception>
    public void Wait(CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        if (_turn is { Left.Ticks: <= 0 } turn && !turn.Next.Task.Wait(idleMax, stop))
        {
            throw new OperationCanceledException();
        }
    }

    /// <summary>Call it when the spool needs no further turns.</summary>
    public void End() => _end.TrySetResult();

    private sealed record Turn(long Began, TimeSpan Time)
    {
        public TaskCompletionSource Next { get; } = new();

        public TimeSpan Left => Time - Stopwatch.GetElapsedTime(Began);
    }
}
