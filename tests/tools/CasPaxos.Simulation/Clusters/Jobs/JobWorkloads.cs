using CasPaxos.Partitions;
using CasPaxos.Registers.Slots;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>Draws the workloads in which the shipped jobs run beside callers and faults.</summary>
internal sealed class JobWorkloads
{
    private readonly Cluster _cluster;
    private readonly ChosenRecords _chosen;
    private readonly IClusterActor[] _callers;
    private readonly Listings _listings;

    private JobWorkloads(ClientWorld world, int members, bool hasNodes, ClusterInit? init = null)
    {
        _cluster = new(world, members, hasNodes);
        _chosen = new(world, new StoreEngines(_cluster) { LateShare = Random.Pick(0, 0.2, 0.5) });
        var (callers, lives) = (new Callers(_cluster), new ShortLives(_cluster));
        (_callers, _listings) = ([lives, callers], new(_cluster, _chosen, [.. callers.Keys, .. lives.Keys]));
        if (init is not null)
        {
            _cluster.InitializeAsync = () => ClusterSlots.InitializeAsync(
                [.. _cluster.Servers.Select(new ClusterProcess(_cluster, "init").StoreOf)], init, default);
        }
    }

    private static ClusterInit Plain => new(null, null, Resume: false, AllowSharedServer: false);

    private SimulationRandom Random => _cluster.Random;

    public static (Cluster, IClusterActor[]) DrawBackups(ClientWorld world)
    {
        var jobs = DrawFixedMembers(world, hasNodes: world.Random.Chance(0.5));
        return jobs.With([.. jobs.DrawFaults(), jobs.NewBackups(), .. jobs.Sometimes(jobs.NewSweepers())]);
    }

    public static (Cluster, IClusterActor[]) DrawCatchUp(ClientWorld world)
    {
        var jobs = DrawFixedMembers(world, hasNodes: true);
        return jobs.With(
        [
            .. jobs.DrawFaults(), jobs.NewFollowers(), .. jobs.Sometimes(jobs.NewVerifications()),
            .. jobs.Sometimes(jobs.NewSweepers()),
        ]);
    }

    public static (Cluster, IClusterActor[]) DrawErasure(ClientWorld world)
    {
        var jobs = DrawFixedMembers(world, hasNodes: world.Random.Chance(0.5));
        return jobs.With([.. jobs.DrawFaults(), jobs.NewSweepers(), jobs._listings]);
    }

    /// <summary>All jobs, while operators change the members.</summary>
    public static (Cluster, IClusterActor[]) DrawJobs(ClientWorld world)
    {
        var jobs = new JobWorkloads(world, world.Random.Pick(3, 3, 4), hasNodes: world.Random.Chance(0.7));
        var faults = new ClusterFaults(jobs._cluster) { LostMax = 1 };
        return jobs.With([faults, new Operators(jobs._cluster, count: 1), .. jobs.NewJobs()]);
    }

    /// <summary>All jobs, while partitions move between two shards.</summary>
    public static (Cluster, IClusterActor[]) DrawShards(ClientWorld world)
    {
        var jobs = new JobWorkloads(world, 2 * Team.Size, hasNodes: true, Plain with { Teams = 2 });
        var faults = new ClusterFaults(jobs._cluster) { LosesData = false };
        return jobs.With([faults, new HandOvers(jobs._cluster, jobs._chosen), .. jobs.NewJobs()]);
    }

    private static JobWorkloads DrawFixedMembers(ClientWorld world, bool hasNodes)
    {
        var (members, init) = world.Random.Pick<(int, ClusterInit?)>(
            (3, null),
            (3, null),
            (3, null),
            (5, null),
            (4, Plain with { PrepareQuorum = 2, AcceptQuorum = 3 }),
            (4, Plain with { PrepareQuorum = 3, AcceptQuorum = 2 }),
            (5, Plain with { Weights = [2, 1, 2, 1, 1] }));
        return new(world, members, hasNodes, init);
    }

    private IClusterActor[] NewJobs() =>
    [
        .. _cluster.HasNodes ? [NewFollowers()] : Array.Empty<IClusterActor>(), NewBackups(),
        .. Sometimes(NewVerifications()), NewSweepers(), _listings,
    ];

    private IClusterActor[] DrawFaults() => Random.Chance(0.3)
        ? [new ClusterFaults(_cluster) { LosesData = false }, new Decay(_cluster, _chosen)]
        : [new ClusterFaults(_cluster) { LosesData = Random.Chance(0.5), LostMax = 1 }];

    private IClusterActor[] Sometimes(IClusterActor actor) => Random.Chance(0.5) ? [actor] : [];

    private BackupOperators NewBackups() => new(_cluster, _chosen, _listings) { Restores = Random.Chance(0.4) };

    private Followers NewFollowers() => new(_cluster, _chosen);

    private Verifications NewVerifications() => new(_cluster, _chosen);

    private Sweepers NewSweepers() => new(_cluster, _chosen);

    /// <summary>The callers are judged last, because their last reads and writes would repair the stores.</summary>
    private (Cluster, IClusterActor[]) With(IClusterActor[] jobs) => (_cluster, [.. jobs, .. _callers]);
}
