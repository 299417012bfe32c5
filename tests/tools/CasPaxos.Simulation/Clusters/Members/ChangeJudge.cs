using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Judges each new configuration. None of its prepare quorums may lack a chosen value, and a finished change must have
/// outbid every ballot that a quorum had promised before it (rules M5, M6 and M8). The checker would see either fault
/// only after further coincidences.
/// </summary>
internal sealed class ChangeJudge : IClusterActor
{
    private readonly Dictionary<(RegisterKey Key, Ballot Ballot), SlotSet> _promises = [];
    private readonly Dictionary<(RegisterKey Key, long Epoch), Ballot> _highest = []; // Promised by a quorum.
    private readonly Cluster _cluster;
    private readonly ChosenRecords _chosen;

    public ChangeJudge(Cluster cluster, StoreEngines engines, ChosenRecords chosen)
    {
        (_cluster, _chosen) = (cluster, chosen);
        engines.Added += engine => engine.Server.Promised += (key, ballot) => Count(engine.Server.Disk, key, ballot);
        cluster.Advanced += Judge;
    }

    public override string ToString() => "changes are watched";

    public Task RunAsync() => Task.CompletedTask;

    /// <summary>Of an erased tombstone, only the version must stay, in a floor.</summary>
    private static bool Lacks(StoreDisk disk, RegisterKey key, Vote vote, Floors floors) =>
        (disk.Rows.GetValueOrDefault(key)?.Accepted ?? Ballot.Zero) is var accepted && accepted.IsZero && vote.IsErased
            ? disk.Floors.Merge(floors).Version < vote.Record.Version
            : accepted < vote.Ballot;

    private void Count(StoreDisk disk, RegisterKey key, Ballot ballot)
    {
        var configuration = disk.State.Configuration!;
        var slots = _promises[(key, ballot)] =
            _promises.GetValueOrDefault((key, ballot)).With(configuration.FindSlot(disk.State.Incarnation)!.Value);
        if (configuration.For(key).IsPrepareQuorum(slots))
        {
            _highest[(key, disk.Epoch)] = Ballot.Max(ballot, Highest(key, disk.Epoch));
        }
    }

    private Ballot Highest(RegisterKey key, long epoch) => _highest.GetValueOrDefault((key, epoch));

    private void Judge(Configuration before, Configuration after)
    {
        var intact = after.All.Except(_cluster.Lost).ToList().ToDictionary(static slot => slot, _cluster.ServerOf);

        // A register may have promises and no value.
        var promised = _highest.Keys.Select(static one => one.Key).Where(key => !Registers.SystemKeys.Contains(key));
        foreach (var key in _chosen.Keys.Union(promised).Append(ConfigurationRecord.Key).Except(_chosen.Damaged))
        {
            if (_chosen.FindChosen(key, _cluster.World.Stamp()) is { } vote && after.For(key).IsPrepareQuorum(
                SlotSet.Of(intact.Keys.Where(slot => Lacks(intact[slot].Disk, key, vote, after.Floors)))))
            {
                _cluster.World.Violate($"a prepare quorum of epoch {after.Epoch} lacks a chosen value", key.Text);
            }

            var isFinished = after.Epoch == before.Epoch + 1 && before.For(key).Halves is [var left, var reached]
                && left != reached && after.For(key).Halves[0] == reached;
            if (isFinished && _highest.Where(one => one.Key.Key == key && one.Key.Epoch < before.Epoch)
                    .Max(static one => (Ballot?)one.Value) is { } old
                && old > Ballot.Max(after.Floors.Ballot, Highest(key, before.Epoch)))
            {
                _cluster.World.Violate($"the change of epoch {before.Epoch} ends below the promise {old}", key.Text);
            }
        }
    }
}
