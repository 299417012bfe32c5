using CasPaxos.Acceptors;

namespace CasPaxos.Simulation.Clusters;

/// <summary>Disturbs the network, the servers and the processes. Only a minority of the stores loses data.</summary>
internal sealed class ClusterFaults(Cluster cluster) : IClusterActor
{
    private readonly SimulationRandom _random = cluster.Random;
    private readonly double _rate = cluster.Random.Pick(0, 0, 0.02, 0.1);
    private readonly int _count = cluster.Random.Between(0, 12);
    private readonly List<(ModelServer Server, StoreDisk Disk)> _copies = [];

    /// <summary>False if no store may lose its disk, or return from an old copy.</summary>
    public bool LosesData { get; init; } = true;

    public override string ToString() => $"{_count} faults, {_rate} of the messages fail";

    public async Task RunAsync()
    {
        for (var faults = _count; faults > 0; faults--)
        {
            cluster.World.After(Cluster.FaultSeconds * _random.NextDouble(), InjectFault);
        }

        while (!cluster.IsCalm)
        {
            cluster.Servers.ForEach(server => server.FaultRate = _rate);
            _copies.AddRange(cluster.Servers.Select(static server => (server, server.Disk)));
            await cluster.World.SleepAsync(1);
        }

        cluster.Servers.ForEach(static server => (server.FaultRate, server.AnswerDelay) = (0, 0));
        await cluster.World.SleepAsync(2 * Cluster.FaultMax);
    }

    private void InjectFault()
    {
        var slot = _random.Pick<int>([.. cluster.Newest.All.ToList()]);
        var (server, seconds) = (cluster.ServerOf(slot), Cluster.FaultMax * Math.Pow(_random.NextDouble(), 2));
        var victim = cluster.Processes is [_, ..] alive ? _random.Pick<ClusterProcess>([.. alive]) : null;
        (string Text, Action Cause) fault = _random.Next(10) switch
        {
            0 => ($"The disk of {server.Name} stalls for {seconds / 2:0.##} s", () => server.Stall(seconds / 2)),
            1 => ($"{server.Name} answers {seconds / 6:0.##} s late", () => server.AnswerDelay = seconds / 6),
            2 when victim is not null =>
                ($"{victim.Name} pauses for {seconds:0.##} s", () => victim.Process.Pause(seconds)),
            3 or 4 when victim is not null => ($"{victim.Name} is killed", () => cluster.Kill(victim)),
            5 when MayLose(slot) => ($"{server.Name} loses its disk", () => server.Crash(seconds, new())),
            6 or 7 when MayLose(slot) && DrawOldCopy(slot) is { } copy =>
                ($"{server.Name} returns from an old copy", () => server.Crash(seconds, copy)),
            _ => ($"{server.Name} is down for {seconds:0.##} s", () => server.Crash(seconds)),
        };
        cluster.World.Note("fault", $"{fault.Text}.");
        fault.Cause();
    }

    private bool MayLose(int slot) =>
        LosesData && cluster.Newest.IsReadQuorum(cluster.Newest.All.Except(cluster.Lost.With(slot)));

    /// <summary>Returns a copy that every other member can expose; null if there is none.</summary>
    private StoreDisk? DrawOldCopy(int slot)
    {
        var (server, own) = (cluster.ServerOf(slot), cluster.Newest.Incarnations[slot]);
        var others = cluster.Newest.All.Except(cluster.Lost.With(slot)).ToList().ConvertAll(cluster.ServerOf);
        var exposed = _copies.FindAll(copy => copy.Server == server && others.TrueForAll(
            other => Openings.FindForgotten(copy.Disk.Marks, other.Disk.HeardOf(own)) is not null));
        return exposed.Count == 0 || cluster.Lost.Contains(slot)
            ? null
            : exposed[_random.Next(exposed.Count)].Disk with { IsOld = true, IsCopy = cluster.HasNodes };
    }
}
