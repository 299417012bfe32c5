namespace CasPaxos.Registers.Copies;

/// <summary>
/// Lets a store compare all its rows with one peer after the other. Only a finished page holds the others back, and
/// only for a short time. So a slow or silent peer stops nobody. Safe for concurrent use.
/// </summary>
internal sealed class ComparisonTurn(TimeProvider time)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(150);

    private readonly Lock _gate = new();
    private (Guid Peer, long At)? _latest;

    /// <summary>Returns false while the comparison with another peer advances.</summary>
    public bool IsFreeFor(Guid peer)
    {
        lock (_gate)
        {
            return _latest is not var (other, at) || other == peer || time.GetElapsedTime(at) >= Patience;
        }
    }

    /// <summary>Records a finished page.</summary>
    public void OnPage(Guid peer, bool isLast)
    {
        lock (_gate)
        {
            if (IsFreeFor(peer))
            {
                _latest = isLast ? null : (peer, time.GetTimestamp());
            }
        }
    }
}
