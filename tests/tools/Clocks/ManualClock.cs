using Microsoft.Extensions.Time.Testing;

namespace CasPaxos.Testing.Clocks;

/// <summary>
/// A clock that moves only when a test says so. Like a real timer, one of its timers may be changed and disposed of by
/// several threads at once. Those of <see cref="FakeTimeProvider"/> then throw, or make <c>Advance</c> throw.
/// </summary>
#pragma warning disable CA1852 // Only some of the suites that include this file derive from it.
internal class ManualClock : FakeTimeProvider
#pragma warning restore CA1852
{
    public ManualClock()
    {
    }

    public ManualClock(DateTimeOffset start)
        : base(start)
    {
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new SafeTimer((due, every) => base.CreateTimer(callback, state, due, every));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>
    /// Starts another timer for each change, so that no two threads use the same one. A lock around a single timer
    /// could deadlock, because a change runs the callbacks that are due.
    /// </summary>
    private sealed class SafeTimer(Func<TimeSpan, TimeSpan, ITimer> start) : ITimer
    {
        private readonly Lock _gate = new();
        private ITimer? _running;
        private long _changes;
        private bool _isDisposed;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            if (Stop(forGood: false) is not { } change)
            {
                return false;
            }

            var started = start(dueTime, period);
            lock (_gate)
            {
                if (change == _changes)
                {
                    _running = started;
                    return true;
                }
            }

            started.Dispose();
            return true;
        }

        public void Dispose() => Stop(forGood: true);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }

        /// <summary>Returns the number of this change; null if the timer is disposed of.</summary>
        private long? Stop(bool forGood)
        {
            lock (_gate)
            {
                _running?.Dispose();
                (_running, _isDisposed, _changes) = (null, _isDisposed || forGood, _changes + 1);
                return _isDisposed ? null : _changes;
            }
        }
    }
}
