namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Requires that no prepare quorum of a new configuration can miss a chosen value. The checker would see such a loss
/// only if that very quorum answered first. Registers must not be erased.
/// </summary>
internal sealed class ChosenJudge : IClusterActor
{
    private readonly Dictionary<(RegisterKey Key, Ballot Ballot, long Epoch), SlotSet> _votes = [];
    private readonly SortedDictionary<RegisterKey, Ballot> _chosen = [];
    private readonly Cluster _cluster;

    public ChosenJudge(Cluster cluster)
    {
        _cluster = cluster;
        cluster.Servers.ForEach(Watch);
        cluster.ServerAdded += Watch;
    }

    public override string ToString() => "chosen values are watched";

    public Task RunAsync() => Task.CompletedTask;

    private void Watch(ModelServer server)
    {
        server.Accepted += (key, ballot) => Count(server.Disk, key, ballot);
        server.Adopted += Judge;
    }

    private void Count(StoreDisk disk, RegisterKey key, Ballot ballot)
    {
        var (configuration, round) = (disk.State.Configuration!, (key, ballot, disk.Epoch));
        _votes[round] = _votes.GetValueOrDefault(round).With(configuration.FindSlot(disk.State.Incarnation)!.Value);
        if (configuration.IsAcceptQuorum(_votes[round]) && ballot > _chosen.GetValueOrDefault(key))
        {
            _chosen[key] = ballot;
        }
    }

    private void Judge()
    {
        var (newest, intact) = (_cluster.Newest, _cluster.Newest.All.Except(_cluster.Lost).ToList());
        foreach (var (key, ballot) in _chosen)
        {
            var lacking = intact.Where(
                slot => (_cluster.ServerOf(slot).Disk.Rows.GetValueOrDefault(key)?.Accepted ?? Ballot.Zero) < ballot);
            if (newest.IsPrepareQuorum(SlotSet.Of(lacking)))
            {
                _cluster.World.Violate($"a prepare quorum of epoch {newest.Epoch} lacks a chosen value", key.Text);
            }
        }
    }
}
