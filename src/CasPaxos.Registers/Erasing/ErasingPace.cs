using CasPaxos.Erasing;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Erasing;

/// <summary>
/// Decides how many registers a sweep erases next. Erasing needs every slot, so it stops while one is down. If a slot
/// did not list its rows or failed recently, the sweep first erases one register to test it.
/// </summary>
/// <param name="slots">All slots. They are enumerated for each batch.</param>
/// <param name="maySweep">
/// False if the previous sweep was refused. One register then shows whether this sweep is allowed.
/// </param>
internal sealed class ErasingPace(IEnumerable<SlotAvailability> slots, bool maySweep = true)
{
    /// <summary>Most registers that a sweep erases at once: one batch for each acceptor.</summary>
    public const int Batch = 256;

    private bool _allAnswer;
    private bool _oneIsDown;
    private bool _maySweep = maySweep;
    private bool _isDenied;

    /// <summary>
    /// Records whether all slots answered the scan. A slot that did not answer may be down, or unable to list.
    /// </summary>
    public void AllListed(bool all) => _allAnswer |= all;

    /// <summary>Returns how many registers to erase next; 0 if the erasure would fail.</summary>
    public int Next() => _oneIsDown || _isDenied || !slots.All(slot => slot.MayBeAsked) ? 0
        : _maySweep && _allAnswer && slots.All(slot => slot.IsWell) ? Batch
        : 1;

    /// <summary>Records the results of the last erasures.</summary>
    public void Ended(ErasureResult[] results)
    {
        var complete = !results.Contains(ErasureResult.Incomplete);
        _oneIsDown |= !_allAnswer && !complete;
        _allAnswer |= complete;
        _isDenied |= results.Contains(ErasureResult.Denied);
        _maySweep |= results.Contains(ErasureResult.Erased);
    }
}
