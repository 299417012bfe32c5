namespace CasPaxos.Orleans.Direct;

/// <summary>
/// Decides when the reason of a wait is logged: at first, when it changes, and otherwise now and then. Not safe for
/// concurrent use.
/// </summary>
internal sealed class WaitReasons(TimeProvider time)
{
    /// <summary>An init passes through states that would look like failures.</summary>
    private static readonly TimeSpan SteadyAfter = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan RepeatAfter = TimeSpan.FromSeconds(10);

    /// <summary>Reasons that keep changing are logged too.</summary>
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(30);

    private (string Reason, long At)? _logged;
    private (string Reason, long Since) _current;

    public bool IsDue(string reason)
    {
        var now = time.GetTimestamp();
        _current = reason == _current.Reason ? _current : (reason, now);
        if (_logged is var (logged, at) && time.GetElapsedTime(at, now) is var silence && silence < SilenceMax
            && (time.GetElapsedTime(_current.Since, now) < SteadyAfter || (reason == logged && silence < RepeatAfter)))
        {
            return false;
        }

        _logged = (reason, now);
        return true;
    }
}
