namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Promotes standbys that lag, and restores snapshots, also in the middle of a rejoin. A former primary keeps answering
/// on open connections, and on the new ones of processes whose names still resolve to it.
/// </summary>
internal sealed class Promotions(Cluster cluster, RejoinJudge judge) : IClusterActor
{
    private readonly SimulationRandom _random = cluster.Random;

    public override string ToString() => "standbys are promoted";

    public async Task RunAsync()
    {
        var next = cluster.World.Now + (4 * _random.NextDouble());
        for (; !cluster.IsCalm; await cluster.World.SleepAsync(0.02))
        {
            judge.Judge();
            var rejoining = cluster.Servers.FindIndex(static server => server.Disk.Claim is not null);
            var slot = rejoining >= 0 && _random.Chance(0.02) ? rejoining
                : cluster.World.Now >= next ? _random.Next(cluster.Servers.Count)
                : -1;

            // With five replicas, two may be out. Neither can rejoin then.
            var others = judge.Voting.Except(default(SlotSet).With(Math.Max(0, slot)));
            if (slot >= 0 && cluster.Servers[slot].Disk.Identity is not null && cluster.Newest.IsReadQuorum(others)
                && (others.Count == cluster.Servers.Count - 1 ? judge.Voting.Contains(slot) || slot == rejoining
                    : _random.Chance(0.001)))
            {
                Replace(cluster.Servers[slot], slot);
                next = cluster.World.Now + _random.Pick(6, 9) + _random.NextDouble();
            }
        }

        cluster.Servers.ForEach(static server => server.Route = null);
    }

    private void Replace(ModelServer server, int slot)
    {
        var age = _random.Pick(0, 0.3, 1, 3, 10) * _random.NextDouble();
        var past = server.DiskAt(cluster.World.Now - age);

        // An earlier incarnation waits for an operator.
        past = past.Identity?.Incarnation == server.Disk.Identity!.Incarnation ? past : server.Disk;
        past = past with { IsOld = past.IsOld || server.HidesHistory || !ReferenceEquals(past, server.Disk) };
        var isPromoted = _random.Chance(0.75);
        cluster.World.Note("fault", $"{server.Name} becomes a {(isPromoted ? "standby" : "snapshot")} of {age} s ago.");
        server.Route = isPromoted && _random.Chance(0.7) ? KeepRunning(server, slot) : null;
        server.MayServeOld = isPromoted;
        server.Crash(0.5 * _random.NextDouble(), isPromoted && !server.HidesHistory ? past.Promoted() : past);
    }

    private Func<ServerLink, ModelServer?> KeepRunning(ModelServer server, int slot)
    {
        var (former, since) = (server.Fork("former primary"), cluster.World.Now);
        var stale = cluster.Processes.Where(_ => _random.Chance(0.3)).Select(static one => one.Name).ToHashSet();
        judge.Watch(former, slot);
        return link => link.PooledSince <= since || stale.Contains(link.Process) ? former : null;
    }
}
