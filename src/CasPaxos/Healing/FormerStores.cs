namespace CasPaxos.Healing;

/// <summary>Decides what a node may do with the files of a store that has left the cluster (rule M16).</summary>
/// <param name="keepFor">How long all members must be well before the files are deleted.</param>
internal sealed class FormerStores(TimeSpan keepFor)
{
    private TimeSpan? _wellSince;

    /// <summary>Returns true if a store has left the cluster for good, so that it may make room.</summary>
    /// <param name="incarnation">The store.</param>
    /// <param name="adopted">The newest configuration that the store has; null if it is still to join.</param>
    /// <param name="current">A value of the configuration register, read through a quorum.</param>
    public static bool MaySetAside(Guid incarnation, Configuration? adopted, Configuration current) =>
        adopted is not null
        && adopted.ClusterId == current.ClusterId
        && adopted.Epoch <= current.Epoch // The store may have joined since the register was read.
        && current.FindSlot(incarnation) is null;

    /// <summary>Call it when files were set aside. They get the full time.</summary>
    public void OnSetAside() => _wellSince = null;

    /// <summary>Returns true if files that were set aside may be deleted. Before, a salvage may need them.</summary>
    /// <param name="areAllWell">True if all members serve without a warning, and no change is under way.</param>
    /// <param name="now">The time of a clock that never jumps.</param>
    public bool MayDelete(bool areAllWell, TimeSpan now)
    {
        _wellSince = areAllWell ? _wellSince ?? now : null;
        return now - _wellSince >= keepFor;
    }
}
