namespace CasPaxos.Registers.Proposers;

/// <summary>
/// The time limit of one operation. If the operation still waits for admission, it ends a little early, with the
/// answer that nothing was sent. An attempt that begins so late might not end in time.
/// </summary>
internal sealed class OperationDeadline : IDisposable
{
    private readonly Lock _gate = new();
    private readonly ProposerHost _host;
    private readonly long _ticket;
    private readonly TimeSpan _longest;
    private readonly TimeProvider _time;
    private readonly long _began;
    private readonly ITimer _timer;

    public OperationDeadline(ProposerHost host, long ticket, TimeSpan longest, TimeProvider time)
    {
        (_host, _ticket, _longest, _time, _began) = (host, ticket, longest, time, time.GetTimestamp());
        lock (_gate) // The timer may fire before it is assigned.
        {
            _timer = time.CreateTimer(
                static state => ((OperationDeadline)state!).TimerFired(),
                this,
                Up(longest / 2),
                Timeout.InfiniteTimeSpan);
        }
    }

    public void Cancel() => _host.Abandon(_ticket, $"The caller cancelled.{Last()}");

    public void Dispose() => _timer.Dispose();

    private void TimerFired()
    {
        var left = _longest - _time.GetElapsedTime(_began);
        if (left <= TimeSpan.Zero)
        {
            _host.Abandon(_ticket, $"No quorum answered within {_longest.TotalSeconds:0.###} s.{Last()}");
            return;
        }

        var reserve = _host.Admission.Reserve(_longest);
        if (left <= reserve)
        {
            _host.AbandonUnsent(_ticket, _host.Admission.Reason());
            WakeIn(left);
        }
        else
        {
            WakeIn(left - reserve);
        }
    }

    private void WakeIn(TimeSpan delay)
    {
        lock (_gate)
        {
            _timer.Change(Up(delay), Timeout.InfiniteTimeSpan);
        }
    }

    // Rounded up, because a timer that fires too early would only be set again.
    private static TimeSpan Up(TimeSpan delay) =>
        TimeSpan.FromMilliseconds(Math.Ceiling(delay.TotalMilliseconds));

    private string Last() => _host.LastFailure is { } failure ? $" Last failure: {failure}" : "";
}
