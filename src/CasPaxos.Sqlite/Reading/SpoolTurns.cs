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
    /// <summary>Shorter gaps between turns are no rests. A periodic job gets a tenth.</summary>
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
    /// <param name="time">For how long the spool may work.</param>
    /// <param name="page">How long the scan has just read, which was no rest; null for a scan that never rests.</param>
    public async Task GiveAsync(TimeSpan time, TimeSpan? page = null)
    {
        lock (_gate)
        {
            var (now, before) = (Stopwatch.GetTimestamp(), _turn);
            var next = new Turn(now, time, page is null ? 1 : FindStretch(now, page.Value));
            _given = page is null ? _given : (now, time);

            // Of two scans, the one that gives more work has its way.
            if (before.Left / before.Stretch < time || next.Stretch < before.Stretch)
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

    private double FindStretch(long now, TimeSpan page) =>
        _given.Time > TimeSpan.Zero
        && (Stopwatch.GetElapsedTime(_given.At, now) - page) / _given.Time is >= StretchMin and var cycle
            ? Math.Min(cycle, StretchMax)
            : 1;

    /// <param name="Began">Its beginning.</param>
    /// <param name="Time">For how long the spool may work.</param>
    /// <param name="Stretch">The turn lasts so many times as long, with rests between the pieces of work.</param>
    private sealed record Turn(long Began, TimeSpan Time, double Stretch)
    {
        public TaskCompletionSource Next { get; } = new();

        public TimeSpan Left => (Stretch * Time) - Stopwatch.GetElapsedTime(Began);
    }
}
