using System.Diagnostics;

namespace CasPaxos.Sqlite.Reading;

/// <summary>
/// Lets a spool be filled only for the times that its scan waits. So it takes the same share of the disk as the scan's
/// job. If that job rests between its pages, a turn is spread over the rest too, because users would otherwise meet a
/// full disk at two replicas at once. Safe for concurrent use.
/// </summary>
/// <param name="idleMax">After so long without a turn, the scan counts as abandoned.</param>
internal sealed class SpoolTurns(TimeSpan idleMax)
{
    /// <summary>Shorter gaps between turns are only the pages themselves. A periodic job gets a tenth.</summary>
    private const double StretchMin = 2, StretchMax = 10;

    /// <summary>A piece of work that took longer has waited for others.</summary>
    private static readonly TimeSpan PieceMax = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _end = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Turn _turn = new(Stopwatch.GetTimestamp(), TimeSpan.Zero, Stretch: 1);
    private (long At, TimeSpan Time) _given;
    private long _pieceBegan; // Only the spool uses it.

    /// <summary>True while the job rests between its pages. All reads for it should then be small.</summary>
    public bool IsSpread => _turn.Stretch > 1;

    /// <summary>Gives the spool a time, and waits for so long.</summary>
    public async Task GiveAsync(TimeSpan time)
    {
        lock (_gate)
        {
            var (now, before) = (Stopwatch.GetTimestamp(), _turn);
            var cycle = _given.Time > TimeSpan.Zero ? Stopwatch.GetElapsedTime(_given.At, now) / _given.Time : 1;
            var next = new Turn(now, time, cycle < StretchMin ? 1 : Math.Min(cycle, StretchMax));
            _given = (now, time);
            if (before.Left < next.Left || next.Stretch < before.Stretch)
            {
                _turn = next;
                before.Next.SetResult();
            }
        }

        await _end.Task.WaitAsync(time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Blocks until the spool may do its next piece of work.</summary>
    /// <exception cref="OperationCanceledException">The spool is dropped, or its scan was abandoned.</exception>
    public void Wait(CancellationToken stop)
    {
        if (_turn.Stretch is > 1 and var stretch)
        {
            stop.WaitHandle.WaitOne((stretch - 1) * TimeSpans.Min(Stopwatch.GetElapsedTime(_pieceBegan), PieceMax));
        }

        stop.ThrowIfCancellationRequested();
        if (_turn is { Left.Ticks: <= 0 } turn && !turn.Next.Task.Wait(idleMax, stop))
        {
            throw new OperationCanceledException();
        }

        _pieceBegan = Stopwatch.GetTimestamp();
    }

    /// <summary>Call it when the spool needs no further turns.</summary>
    public void End() => _end.TrySetResult();

    /// <param name="Began">Its beginning.</param>
    /// <param name="Time">For how long the spool may work.</param>
    /// <param name="Stretch">The turn lasts so many times as long, with rests between the pieces of work.</param>
    private sealed record Turn(long Began, TimeSpan Time, double Stretch)
    {
        public TaskCompletionSource Next { get; } = new();

        public TimeSpan Left => (Stretch * Time) - Stopwatch.GetElapsedTime(Began);
    }
}
