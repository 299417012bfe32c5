namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Decides whether an observer may skip its own heartbeat request (rule F7). All observers write one register for it.
/// Between regions, their conflicts can take so long that silence counts anew. So after a slow request, that of another
/// observer since the last check is enough: a silo answers each change of the register, whoever has made it. Not safe
/// for concurrent use.
/// </summary>
/// <typeparam name="TSilo">Names a silo.</typeparam>
/// <typeparam name="TVersion">A version of the register.</typeparam>
internal sealed class RequestSharing<TSilo, TVersion>
    where TVersion : IEquatable<TVersion>
{
    /// <summary>Within a region, a request is faster, and sharing would only add reads.</summary>
    private static readonly TimeSpan SlowAfter = TimeSpan.FromMilliseconds(300);

    private Request? _earlier;
    private Request? _latest;

    /// <summary>
    /// True once a request has been slow. The observer then reads the register after each of its requests.
    /// </summary>
    public bool IsSlow { get; private set; }

    /// <summary>What a check has read counts only in the round that follows it.</summary>
    public void BeginRound() => (_earlier, _latest) = (_latest, null);

    /// <summary>
    /// True if the register is worth a read. The first request for a silent silo is always the observer's own, because
    /// an earlier one may have been answered already.
    /// </summary>
    public bool MayShare(IEnumerable<TSilo> silent) => _earlier is not null && !silent.Except(_earlier.Silent).Any();

    /// <summary>Returns true if the request that the observer has found stands in for its own.</summary>
    public bool TryShare(TVersion found, IReadOnlyList<TSilo> silent)
    {
        if (!MayShare(silent) || found.Equals(_earlier!.Version))
        {
            return false;
        }

        OnRead(found, silent);
        return true;
    }

    /// <summary>The observer's own request has ended, or has failed.</summary>
    public void OnRequested(TimeSpan took) => IsSlow |= took > SlowAfter;

    /// <summary>The observer has read the register after its own request.</summary>
    public void OnRead(TVersion found, IReadOnlyList<TSilo> silent) => _latest = new(found, silent);

    /// <summary>The check has failed. Silence counts anew, so the next request is a first one.</summary>
    public void OnFailure() => _latest = null;

    /// <summary>No suspect is left.</summary>
    public void OnCalm() => IsSlow = false;

    /// <summary>The heartbeat request that a check has found, and the silos that were silent then.</summary>
    private sealed record Request(TVersion Version, IReadOnlyList<TSilo> Silent);
}
