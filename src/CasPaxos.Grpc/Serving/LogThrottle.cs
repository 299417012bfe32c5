namespace CasPaxos.Grpc.Serving;

/// <summary>Admits one event per second, and counts the others.</summary>
internal sealed class LogThrottle(TimeProvider time)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private long? _last;
    private int _heldBack;

    /// <summary>
    /// Returns null if the event must not be logged. Otherwise returns how many events were not logged since the
    /// last one.
    /// </summary>
    public int? Admit()
    {
        lock (_gate)
        {
            if (_last is { } last && time.GetElapsedTime(last) < Pause)
            {
                _heldBack++;
                return null;
            }

            var before = _heldBack;
            (_last, _heldBack) = (time.GetTimestamp(), 0);
            return before;
        }
    }
}
