using CasPaxos.Acceptors;

namespace CasPaxos.Cuts;

/// <summary>
/// The part of one store in one attempt to take a cut (rules 31 to 33). The store stands still, begins a snapshot, and
/// keeps it only if the coordinator's release ends the hold. A store gives each hold a new random id, and forgets it
/// when it restarts. Not safe for concurrent use.
/// </summary>
/// <param name="epoch">The configuration epoch of the coordinator.</param>
internal sealed class Hold(long epoch)
{
    private Stage _stage;

    private enum Stage
    {
        Ready,
        Holding,
        Kept,
        Ended,
    }

    /// <summary>The longest time for which a node stands still. Then it calls <see cref="Expire"/>.</summary>
    public static TimeSpan LimitMax { get; } = TimeSpan.FromMilliseconds(300);

    /// <summary>True while the store must queue all changes, also erasures and new configurations.</summary>
    public bool StopsChanges => _stage == Stage.Holding;

    /// <summary>True if the snapshot may be read.</summary>
    public bool IsKept => _stage == Stage.Kept;

    /// <summary>True if the snapshot will never be read again.</summary>
    public bool IsEnded => _stage == Stage.Ended;

    /// <summary>
    /// Returns true if a change of a row would show in a snapshot. The store then saves the old row before the change
    /// becomes visible, unless it has saved one for this key. Promises are no part of a snapshot.
    /// </summary>
    /// <param name="before">The row before the change; null for none.</param>
    /// <param name="after">The row after the change; null if it is erased.</param>
    public static bool MustSave(AcceptorRow? before, AcceptorRow? after) =>
        (before?.Accepted ?? Ballot.Zero) != (after?.Accepted ?? Ballot.Zero);

    /// <summary>Returns why a store cannot count for the cut; null if it can.</summary>
    public string? FindRefusal(StoreState store)
    {
        ArgumentNullException.ThrowIfNull(store);
        var state = store.Of(row: null);
        return state.Epoch != epoch ? $"its configuration epoch is {state.Epoch}, not {epoch}."
            : state.IsRemoved ? "it is no member of the cluster."
            : null;
    }

    /// <summary>Begins the hold, between two commits. The snapshot is the state of the store at this moment.</summary>
    /// <returns>Why the store refuses; null if it stands still now.</returns>
    public string? Begin(StoreState store)
    {
        if (_stage != Stage.Ready)
        {
            return "it has had this hold before.";
        }

        var refusal = FindRefusal(store);
        _stage = refusal is null ? Stage.Holding : Stage.Ended;
        return refusal;
    }

    /// <summary>Ends the hold for the coordinator. May be repeated.</summary>
    /// <returns>True if the store has stood still until the first release, and still has the snapshot.</returns>
    public bool Release()
    {
        _stage = _stage is Stage.Holding or Stage.Kept ? Stage.Kept : Stage.Ended;
        return IsKept;
    }

    /// <summary>Ends the hold because its time is over. Has no effect after the release.</summary>
    public void Expire() => _stage = StopsChanges ? Stage.Ended : _stage;

    /// <summary>Gives the snapshot up, for example because an old row cannot be saved.</summary>
    public void End() => _stage = Stage.Ended;
}
