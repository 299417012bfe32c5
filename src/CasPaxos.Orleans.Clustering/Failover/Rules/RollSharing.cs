namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Decides whether an observer may skip its own roll call (rule F7). All observers write one register for it. Between
/// regions, their conflicts can take so long that silence counts anew. So after a slow call, that of another observer
/// since the last look is enough: a silo answers each change of the register, whoever has made it. Not safe for
/// concurrent use.
/// </summary>
/// <typeparam name="TSilo">Names a silo.</typeparam>
/// <typeparam name="TCall">A version of the register.</typeparam>
internal sealed class RollSharing<TSilo, TCall>
    where TCall : IEquatable<TCall>
{
    /// <summary>Within a region, a call is faster, and sharing would only add reads.</summary>
    private static readonly TimeSpan SlowAfter = TimeSpan.FromMilliseconds(300);

    private Roll? _earlier;
    private Roll? _latest;

    /// <summary>True once a call has been slow. The observer then reads the register after each of its calls.</summary>
    public bool IsSlow { get; private set; }

    /// <summary>What a look has read counts only in the round that follows it.</summary>
    public void BeginRound() => (_earlier, _latest) = (_latest, null);

    /// <summary>
    /// True if the register is worth a read. The first call for a silent silo is always the observer's own, because an
    /// earlier one may have been answered already.
    /// </summary>
    public bool MayShare(IEnumerable<TSilo> silent) => _earlier is not null && !silent.Except(_earlier.Silent).Any();

    /// <summary>Returns true if the call that the observer has found stands in for its own.</summary>
    public bool TryShare(TCall found, IReadOnlyList<TSilo> silent)
    {
        if (!MayShare(silent) || found.Equals(_earlier!.Call))
        {
            return false;
        }

        OnRead(found, silent);
        return true;
    }

    /// <summary>The observer's own call has ended, or has failed.</summary>
    public void OnCalled(TimeSpan took) => IsSlow |= took > SlowAfter;

    /// <summary>The observer has read the register after its own call.</summary>
    public void OnRead(TCall found, IReadOnlyList<TSilo> silent) => _latest = new(found, silent);

    /// <summary>The look has failed. Silence counts anew, so the next call is a first one.</summary>
    public void OnFailure() => _latest = null;

    /// <summary>No suspect is left.</summary>
    public void OnCalm() => IsSlow = false;

    /// <summary>The roll call that a look has found, and the silos that were silent then.</summary>
    private sealed record Roll(TCall Call, IReadOnlyList<TSilo> Silent);
}
