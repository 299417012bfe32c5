using CasPaxos.Partitions;

namespace CasPaxos.Cuts;

/// <summary>
/// Decides which snapshots of one attempt show the same moment (rule 31): the moment before the first release is sent.
/// Clocks decide only whether there are enough of them. Not safe for concurrent use.
/// </summary>
/// <param name="configuration">The configuration whose epoch the holds name.</param>
internal sealed class CutAttempt(Configuration configuration)
{
    private SlotSet _held;
    private bool _isReleasing;

    /// <summary>The slots whose snapshots show the common moment.</summary>
    public SlotSet Counted { get; private set; }

    /// <summary>True if enough slots have stood still, so that the releases may follow.</summary>
    public bool IsHeld => AreEnough(configuration, _held);

    /// <summary>True if the counted slots have every value that was chosen before the moment.</summary>
    /// <remarks>
    /// During a change of the members, this needs a quorum of each half. The new half may already have finished the
    /// change, and would then go on without the old one.
    /// </remarks>
    public bool IsComplete => AreEnough(configuration, Counted);

    /// <summary>Records that a slot stands still. After the first release, others may have gone on already.</summary>
    public void OnHeld(int slot) => _held = _isReleasing ? _held : _held.With(slot);

    /// <summary>Call it before the first release is sent.</summary>
    public void BeginRelease() => _isReleasing = true;

    /// <summary>Records the answer to a release.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="isKept">The result of <see cref="Hold.Release"/>.</param>
    public void OnReleased(int slot, bool isKept) =>
        Counted = isKept && _held.Contains(slot) ? Counted.With(slot) : Counted;

    /// <summary>Returns true if no register can change while these slots stand still, in whatever team it is.</summary>
    internal static bool AreEnough(Configuration configuration, SlotSet slots) =>
        configuration.Views.All(view => view.IsPrepareQuorum(slots));
}
