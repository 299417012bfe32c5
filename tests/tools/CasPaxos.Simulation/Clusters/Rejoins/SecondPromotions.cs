using CasPaxos.Rejoining;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Promotes one standby, and another one around the first one's fence. The second may lack that fence, the first may
/// return from a snapshot with its claim, and the end of its rejoin may arrive late. Where the silos cannot get a
/// quorum back, an operator returns to the second former primary, which has kept running.
/// </summary>
internal sealed class SecondPromotions(Cluster cluster, RejoinJudge judge) : IClusterActor
{
    private const double PatienceSeconds = 12;
    private const double FenceSecondsMax = 120;

    private readonly SimulationRandom _random = cluster.Random;
    private readonly int _first = cluster.Random.Next(cluster.Servers.Count);
    private readonly int _distance = cluster.Random.Between(1, cluster.Servers.Count - 1);

    /// <summary>
    /// True from the claim of the second database until its vote. If a database restarts or all silos end meanwhile,
    /// only a salvage helps.
    /// </summary>
    public bool IsFencing => Second.Disk is { Claim: { } claim } disk && SecondPromotion.KeepsRows(claim)
        && (disk.Epoch == cluster.Newest.Epoch || cluster.Newest.FindSlot(claim.Incarnation) is not null);

    private int SecondSlot => (_first + _distance) % cluster.Servers.Count;

    private ModelServer First => cluster.Servers[_first];

    private ModelServer Second => cluster.Servers[SecondSlot];

    public override string ToString() => "a second standby is promoted during a rejoin";

    public async Task RunAsync()
    {
        await WaitAsync(1 + _random.NextDouble(), static () => false);
        Promote(_first, lagMax: 1);
        var returns = _random.Chance(0.25);
        List<Action> late = [];
        First.Defer = returns || _random.Chance(0.2) ? null : (what, deliver) =>
        {
            late.AddRange(what == "Finish" ? [deliver] : []);
            return what == "Finish";
        };
        await WaitAsync(Cluster.FaultSeconds, () => cluster.Newest.Epoch > 1);
        await WaitAsync(returns ? 3 : _random.Pick(0.05, 1, 3) * _random.NextDouble(), static () => false);
        if (returns && First.History.FindLast(static past => past.Disk.Claim is not null).Disk is { } claimed)
        {
            cluster.World.Note("fault", $"{First.Name} becomes a snapshot with its claim.");
            First.Crash(0, claimed);
        }

        First.Route = null;
        First.Defer = null;
        late.ForEach(deliver => cluster.World.After(PatienceSeconds * _random.NextDouble(), deliver));
        var former = Promote(SecondSlot, _random.Pick(0, 0.3, 1, 3));
        await WaitAsync(PatienceSeconds, static () => false);
        Second.Route = null;
        if (!await WaitAsync(FenceSecondsMax, () => !IsFencing))
        {
            cluster.World.Violate($"{Second.Name} has a claim that keeps its rows, and does not vote");
        }

        ReturnIfNeeded(former);
        await WaitAsync(Cluster.FaultSeconds, () => cluster.IsCalm);
    }

    /// <returns>The former primary. Open connections may go on leading to it, and so may some names.</returns>
    private ModelServer Promote(int slot, double lagMax)
    {
        var server = cluster.Servers[slot];
        var former = server.Fork("former primary");
        judge.Watch(former, slot);
        var since = cluster.World.Now;
        var stale = cluster.Processes.Where(_ => _random.Chance(0.1)).Select(static one => one.Name).ToHashSet();
        if (_random.Chance(0.5))
        {
            server.Route = link => link.PooledSince <= since || stale.Contains(link.Process) ? former : null;
        }

        var past = server.DiskAt(since - (lagMax * _random.NextDouble()));
        past = past.Identity is { Complete: true } ? past : server.Disk;
        cluster.World.Note("fault", $"{server.Name} becomes a standby in epoch {past.Epoch}.");
        server.Crash(0.2 * _random.NextDouble(), past.Promoted() with { IsOld = true });
        return former;
    }

    private void ReturnIfNeeded(ModelServer former)
    {
        if (!judge.Voting.Contains(_first) && cluster.Newest.FindSlot(former.Disk.Identity!.Incarnation) is not null
            && !judge.Voting.Contains(SecondSlot))
        {
            cluster.World.Note("fault", $"An operator returns to {former.Name}.");
            former.Crash(0);
            Second.Crash(0, former.Disk);
        }
    }

    /// <returns>False if the time is over before the condition holds.</returns>
    private async Task<bool> WaitAsync(double seconds, Func<bool> isDone)
    {
        for (var end = cluster.World.Now + seconds; !isDone(); await cluster.World.SleepAsync(0.02))
        {
            judge.Judge();
            if (cluster.World.Now >= end)
            {
                return false;
            }
        }

        return true;
    }
}
