using CasPaxos.Partitions;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Judges which stores have which rows while partitions move (rules P1 to P10). It reads the map itself, so that a
/// fault in the routes cannot deceive it.
/// </summary>
internal sealed class ShardJudge : IClusterActor
{
    private readonly Cluster _cluster;
    private readonly ChosenRecords _chosen;
    private Configuration? _newest;
    private long _newestSince;

    public ShardJudge(Cluster cluster, StoreEngines engines, ChosenRecords chosen)
    {
        (_cluster, _chosen) = (cluster, chosen);
        engines.Added += engine => engine.Server.RowChanged += key => JudgeClean(engine.Server, key);
        cluster.Advanced += Judge;
    }

    public override string ToString() => "shards are watched";

    public Task RunAsync() => Task.CompletedTask;

    private static Holder HolderOf(PartitionMap map, RegisterKey key) =>
        Partition.Of(key) is var partition && partition == Partition.Home ? default : map.Holders[partition];

    private void Judge(Configuration before, Configuration after)
    {
        var since = _newestSince;
        (_newest, _newestSince) = (after, _cluster.World.Stamp());
        if (after.Map is not { } map)
        {
            return;
        }

        if (map.Teams.Count(static team => team.Halves.Length > 1) + (map.IsHandingOver ? 1 : 0) > 1)
        {
            _cluster.World.Violate($"epoch {after.Epoch} has several changes at a time");
        }

        var intact = after.All.Except(_cluster.Lost).ToList().ToDictionary(static slot => slot, _cluster.ServerOf);
        foreach (var key in _chosen.Keys.Except(_chosen.Damaged))
        {
            intact.Values.ToList().ForEach(server => JudgeClean(server, key));
            if (after.Epoch == before.Epoch + 1 && before.Map is { } old)
            {
                var (from, to) = (HolderOf(old, key), HolderOf(map, key));
                foreach (var slot in map.Find(to.Taker).Slots.ToList().Where(intact.ContainsKey))
                {
                    JudgeTaker(intact[slot], key, from, to, since);
                }
            }
        }
    }

    /// <summary>A damaged leftover stays, and never votes.</summary>
    private void JudgeClean(ModelServer server, RegisterKey key)
    {
        if (_newest is { Map: { } map } && server.Disk.Rows.ContainsKey(key) && !_chosen.Damaged.Contains(key)
            && _newest.FindSlot(server.Disk.Identity!.Incarnation) is { } slot
            && map.Teams.First(team => team.Slots.Contains(slot)) is { HasLeftovers: false, Number: var number }
            && HolderOf(map, key) is var (owner, taker) && owner != number && taker != number)
        {
            _cluster.World.Violate($"shard {number} counts as clean, but {server.Name} has a leftover", key.Text);
        }
    }

    private void JudgeTaker(ModelServer server, RegisterKey key, Holder from, Holder to, long since)
    {
        if (to.IsMoving && !from.IsMoving && server.Disk.Rows.ContainsKey(key))
        {
            _cluster.World.Violate($"{server.Name} begins to take {key}, but still has a row of it", key.Text);
        }

        if (from.IsMoving && to.Team == from.Taker && _chosen.FindMissed(key, server.Disk, since) is { } missed)
        {
            _cluster.World.Violate($"{server.Name} has taken {key}, but lacks {missed.Ballot}", key.Text);
        }
    }
}
