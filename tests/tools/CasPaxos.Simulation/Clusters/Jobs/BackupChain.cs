using CasPaxos.Cuts;
using CasPaxos.Increments;
using CasPaxos.Registers;
using CasPaxos.Registers.Cuts;

namespace CasPaxos.Simulation.Clusters;

/// <summary>A store that counts for a cut.</summary>
/// <param name="Slot">Its slot.</param>
/// <param name="Position">The end of its journal before the hold.</param>
/// <param name="Held">Its disk during the hold.</param>
internal sealed record ChainedStore(int Slot, long Position, StoreDisk Held);

/// <summary>
/// A continuous backup by the shipped <see cref="ChainStep"/>, from the cuts of a run and the journals of its stores
/// (rule 46). It reads the disks, and sends no messages.
/// </summary>
internal sealed class BackupChain
{
    private readonly Dictionary<RegisterKey, CutRow> _rows = [];
    private readonly HashSet<RegisterKey> _damaged = [];
    private IReadOnlyList<FollowedStore> _stores = [];

    public int Files { get; private set; }

    /// <param name="parent">
    /// <see cref="Files"/> before the cut began. A writer chooses its parent first, so if another one was faster, its
    /// file is on another branch (rule 47).
    /// </param>
    /// <param name="configuration">The configuration of the cut.</param>
    /// <param name="counted">Its stores.</param>
    /// <returns>All registers that the chain now restores; null if it has got no file.</returns>
    public RegisterPage? Extend(int parent, Configuration configuration, List<ChainedStore> counted)
    {
        if (parent != Files)
        {
            return null;
        }

        var step = new ChainStep(configuration, _stores);
        foreach (var (slot, position, held) in counted)
        {
            if (step.FindInParent(slot) is { } followed)
            {
                var changes = held.Journal.Read(followed.Position, int.MaxValue).Changes;
                step.AddToIncrement(slot, position, changes?.Select(static row => row.Key));
            }
        }

        var keys = step.IsPossible ? step.ListKeys() : null;
        if (keys is null)
        {
            step = new ChainStep(configuration, parent: []);
            counted.ForEach(one => step.AddToBase(one.Slot, one.Position));
        }

        var (rows, damaged, _) = step.Decide(counted.Where(one => step.Sources.Contains(one.Slot))
            .ToDictionary(static one => one.Slot, one => PageOf(one.Held, keys)));
        foreach (var key in keys ?? [.. _rows.Keys, .. _damaged])
        {
            _rows.Remove(key);
            _damaged.Remove(key);
        }

        rows.ToList().ForEach(row => _rows.Add(row.Key, row));
        _damaged.UnionWith(damaged);
        (_stores, Files) = (step.Finish()!, Files + 1);
        return Cut.ToPage([.. _rows.Values], [.. _damaged], next: null);
    }

    private static CutPage PageOf(StoreDisk disk, List<RegisterKey>? keys) => new(
        [
            .. disk.Rows.Where(row => keys?.Contains(row.Key) != false)
                .Select(static row => new CutRow(row.Key, row.Value.Accepted, row.Value.Value)),
        ],
        Complete: true);
}
