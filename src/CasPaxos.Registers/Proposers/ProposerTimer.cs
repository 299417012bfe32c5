using CasPaxos.Proposers;

namespace CasPaxos.Registers.Proposers;

/// <summary>The one timer of a proposer. Not safe for concurrent use.</summary>
/// <param name="time">The clock.</param>
/// <param name="fired">Called on any thread. The host then asks <see cref="FindDue"/>.</param>
/// <param name="state">The argument of <paramref name="fired"/>.</param>
internal sealed class ProposerTimer(TimeProvider time, TimerCallback fired, object state)
{
    private readonly ITimer _timer = time.CreateTimer(fired, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    private Effect.SetTimer? _armed;
    private long _armedAt;

    public void Set(Effect.SetTimer timer)
    {
        (_armed, _armedAt) = (timer, time.GetTimestamp());
        Start(timer.Delay);
    }

    public void Stop()
    {
        _armed = null;
        _timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>
    /// Returns the number of the timer that is due; null if the timer was stopped or set again while it fired.
    /// </summary>
    public long? FindDue()
    {
        if (_armed?.Delay - time.GetElapsedTime(_armedAt) is { Ticks: > 0 } left)
        {
            Start(left);
            return null;
        }

        return _armed?.Timer;
    }

    /// <summary>Stops the timer for good.</summary>
    public void Close() => _timer.Dispose();

    // Rounded up to the resolution of timers. A delay that is rounded down to zero would fire at once, again and again.
    private void Start(TimeSpan delay) =>
        _timer.Change(TimeSpan.FromMilliseconds(Math.Ceiling(delay.TotalMilliseconds)), Timeout.InfiniteTimeSpan);
}
