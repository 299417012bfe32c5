using CasPaxos.Cuts;
using CasPaxos.Increments;

namespace CasPaxos.Simulation;

/// <summary>
/// A continuous backup from the cuts of a run, and from the journals of its stores (rule 46). Each of its files must
/// show one moment, like a whole cut. It sends no messages, so it changes no run.
/// </summary>
internal sealed class BackupChain(World world)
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
    /// <param name="began">See <see cref="CutJudge.Check"/>.</param>
    /// <param name="counted">By slot: the position before the hold, the journal, and all rows of the snapshot.</param>
    public void Extend(
        int parent,
        Configuration configuration,
        long began,
        Dictionary<int, (int Position, StoreCopies Copies, List<CutRow> Rows)> counted)
    {
        var step = new ChainStep(configuration, _stores);
        foreach (var (slot, (position, copies, _)) in counted)
        {
            if (step.FindInParent(slot) is { } followed)
            {
                var changes = copies.Journal.Skip((int)followed.Position).Select(one => world.Keys[one.Register]);
                step.AddToIncrement(slot, position, changes);
            }
        }

        var keys = step.ListKeys();
        if (!step.IsPossible)
        {
            (step, keys) = (new ChainStep(configuration, parent: []), [.. world.Keys]);
            counted.ToList().ForEach(one => step.AddToBase(one.Key, one.Value.Position));
        }

        if (step.IsPossible && parent == Files)
        {
            var (rows, damaged, _) = step.Decide(counted.Where(one => step.Sources.Contains(one.Key)).ToDictionary(
                static one => one.Key,
                one => new CutPage(one.Value.Rows.FindAll(row => keys.Contains(row.Key)), Complete: true)));
            keys.ForEach(key => _rows.Remove(key));
            rows.ToList().ForEach(row => _rows.Add(row.Key, row));
            _damaged.ExceptWith(keys);
            _damaged.UnionWith(damaged);
            (_stores, Files) = (step.Finish()!, Files + 1);
            world.Cuts!.Check(began, [.. _rows.Values], [.. _damaged]);
        }
    }
}
