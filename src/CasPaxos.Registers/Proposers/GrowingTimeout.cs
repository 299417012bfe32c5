namespace CasPaxos.Registers.Proposers;

/// <summary>
/// The phase timeout for the tries of one rewrite. It doubles after each try that used it up, because a large value may
/// need longer than any fixed timeout.
/// </summary>
internal sealed class GrowingTimeout(TimeSpan usual, TimeProvider time)
{
    private const int FactorMax = 32;

    private int _factor = 1;

    /// <summary>A long try counts as several, so that a limit on tries also limits the time.</summary>
    public int Tries { get; private set; }

    public async Task<T> TryAsync<T>(Func<TimeSpan, Task<T>> attempt)
    {
        var (began, timeout) = (time.GetTimestamp(), usual * _factor);
        var result = await attempt(timeout);

        // A timer may fire a little early.
        var hasTimedOut = time.GetElapsedTime(began) >= timeout * 0.9;
        Tries += hasTimedOut ? Math.Max(1, _factor / 4) : 1;
        _factor = hasTimedOut ? Math.Min(2 * _factor, FactorMax) : _factor;
        return result;
    }
}
