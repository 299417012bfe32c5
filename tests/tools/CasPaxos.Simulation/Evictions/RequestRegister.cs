namespace CasPaxos.Simulation.Evictions;

/// <summary>The register that all observers write to request heartbeats.</summary>
internal sealed class RequestRegister(SimulationRandom random)
{
    private int _callers;
    private bool _isTaken;

    public int Version { get; private set; }

    /// <summary>For how long a write may wait before its first attempt, as behind a long queue.</summary>
    public TimeSpan DelayMax { get; set; }

    /// <summary>
    /// Yields the times of a write's attempts. Each takes two round trips, and the more callers there are, the more
    /// attempts end in a conflict.
    /// </summary>
    public IEnumerable<TimeSpan> Call(TimeSpan trip)
    {
        yield return DelayMax * random.NextDouble();
        var wins = false;
        _callers++;
        try
        {
            while (!wins)
            {
                wins = !_isTaken && (_callers == 1 || random.Chance(1.0 / _callers));
                _isTaken |= wins;
                yield return 2 * trip;
            }

            Version++;
        }
        finally
        {
            _callers--;
            _isTaken &= !wins;
        }
    }
}
