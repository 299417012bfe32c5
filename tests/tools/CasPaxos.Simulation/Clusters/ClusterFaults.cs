using CasPaxos.Partitions;

namespace CasPaxos.Simulation.Clusters;

/// <summary>Disturbs the network, the servers and the processes. Only a minority of the stores loses data.</summary>
internal sealed class ClusterFaults(Cluster cluster) : IClusterActor
{
    private readonly SimulationRandom _random = cluster.Random;
    private readonly double _rate = cluster.Random.Pick(0, 0, 0.02, 0.1);
    private readonly int _count = cluster.Random.Between(0, 12);

    /// <summary>False if no store may lose its disk, or return from an old copy.</summary>
    public bool LosesData { get; init; } = true;

    /// <summary>The most stores that are lost at a time. One, if a change may make the cluster smaller.</summary>
    public int LostMax { get; init; } = int.MaxValue;

    /// <summary>True if servers become unfit, and their answers about marks unreadable.</summary>
    public bool TroublesWitnesses { get; init; }

    /// <summary>True if the network is partitioned too, and new servers may refuse all writes.</summary>
    public bool IsHarsh { get; init; }

    /// <inheritdoc cref="ModelServer.RefusalRate"/>
    public double RefusalRate { get; init; }

    /// <summary>While it returns true, only messages fail.</summary>
    public Func<bool> IsSuspended { get; init; } = static () => false;

    public override string ToString() => $"{_count} faults, {_rate} of the messages fail";

    public async Task RunAsync()
    {
        for (var faults = _count; faults > 0; faults--)
        {
            cluster.World.After(Cluster.FaultSeconds * _random.NextDouble(), InjectFault);
        }

        if (IsHarsh)
        {
            cluster.ServerAdded += TroubleNewServer;
            for (var partitions = _random.Between(0, 3); partitions > 0; partitions--)
            {
                cluster.World.After(Cluster.FaultSeconds * _random.NextDouble(), Partition);
            }
        }

        while (!cluster.IsCalm)
        {
            cluster.Servers.ForEach(server => (server.FaultRate, server.RefusalRate) = (_rate, RefusalRate));
            await cluster.World.SleepAsync(1);
        }

        cluster.Servers.ForEach(static one => (one.FaultRate, one.RefusalRate, one.AnswerDelay) = (0, 0, 0));
        await cluster.World.SleepAsync(2 * Cluster.FaultMax);
    }

    private void InjectFault()
    {
        if (IsSuspended())
        {
            return;
        }

        var slot = _random.Pick<int>([.. cluster.Newest.All.ToList()]);
        var (server, seconds) = (cluster.ServerOf(slot), Cluster.FaultMax * Math.Pow(_random.NextDouble(), 2));
        var victim = cluster.Processes is [_, ..] alive ? _random.Pick<ClusterProcess>([.. alive]) : null;
        (string Text, Action Cause) fault = _random.Next(12) switch
        {
            0 => ($"The disk of {server.Name} stalls for {seconds / 2:0.##} s", () => server.Stall(seconds / 2)),
            1 => ($"{server.Name} answers {seconds / 6:0.##} s late", () => server.AnswerDelay = seconds / 6),
            2 when victim is not null =>
                ($"{victim.Name} pauses for {seconds:0.##} s", () => victim.Process.Pause(seconds)),
            3 or 4 when victim is not null => ($"{victim.Name} is killed", () => cluster.Kill(victim)),
            5 when MayLose(slot) => ($"{server.Name} loses its disk", () => server.Crash(seconds, new())),
            6 or 7 or 8 when MayLose(slot) => DrawReturn(server, seconds / 3),
            _ => ($"{server.Name} is down for {seconds:0.##} s", () => server.Crash(seconds)),
        };
        cluster.World.Note("fault", $"{fault.Text}.");
        fault.Cause();
        if (TroublesWitnesses && server.IsDown)
        {
            cluster.Servers.ForEach(TroubleWitness);
        }
    }

    /// <summary>Cuts some links between processes and servers, in one direction or both.</summary>
    private void Partition()
    {
        var seconds = Cluster.FaultMax * _random.NextDouble() / 2;
        foreach (var process in cluster.Processes)
        {
            foreach (var server in cluster.Servers.Where(_ => _random.Chance(0.2)))
            {
                cluster.World.Note("fault", $"{process.Name} is cut off from {server.Name} for {seconds:0.##} s.");
                server.Cuts[process.Name] = (cluster.World.Now + seconds, LosesRequests: _random.Chance(0.6));
            }
        }
    }

    /// <summary>It may miss all writes of the change that adds it.</summary>
    private void TroubleNewServer(ModelServer added) =>
        added.Refusing.For(!cluster.IsCalm && _random.Chance(0.5) ? 3 * _random.NextDouble() : 0);

    /// <summary>A start is the moment at which the witnesses matter.</summary>
    private void TroubleWitness(ModelServer witness)
    {
        var seconds = Cluster.FaultMax * _random.NextDouble();
        (string Text, Action Cause) fault = _random.Next(8) switch
        {
            0 or 1 => ("is unfit", () => witness.Unfit.For(seconds)),
            2 => ("gives unreadable marks", () => witness.Unreadable.For(seconds)),
            3 => ("is down", () => witness.Crash(seconds / 2)),
            _ => ("stays as it is", static () => { }),
        };
        cluster.World.Note("fault", $"{witness.Name} {fault.Text}.");
        fault.Cause();
    }

    private bool MayLose(int slot) => LosesData && !cluster.Lost.Contains(slot) && cluster.Lost.Count < LostMax
        && cluster.Newest.TeamOf(slot).IsReadQuorum(cluster.Newest.All.Except(cluster.Lost.With(slot)));

    /// <summary>The server starts from a snapshot of its machine, from copied files, or as a standby.</summary>
    private (string Text, Action Cause) DrawReturn(ModelServer server, double seconds)
    {
        var age = _random.Pick(0, 1, 3, 10) * _random.NextDouble();
        var past = server.DiskAt(cluster.World.Now - age);
        var copy = past with { IsOld = past.IsOld || !ReferenceEquals(past, server.Disk) };
        var (kind, disk) = _random.Chance(0.5) || copy.Identity is null ? ("a snapshot", copy)
            : server.IsNode ? ("copied files", copy with { IsCopy = true })
            : ("a standby", copy.Promoted());
        return ($"{server.Name} returns from {kind} of {age:0.##} s ago", () => server.Crash(seconds, disk));
    }
}
