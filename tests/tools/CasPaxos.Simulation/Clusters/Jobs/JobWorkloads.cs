using CasPaxos.Partitions;
using CasPaxos.Registers.Slots;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>Draws the workloads in which the shipped jobs run beside callers and faults.</summary>
internal sealed class JobWorkloads
{
    private readonly Cluster _cluster;
    private readonly StoreEngines _engines;
    private readonly ChosenRecords _chosen;
    private readonly IClusterActor[] _callers;
    private readonly RegisterKey[] _keys;
    private readonly Listings _listings;

    private JobWorkloads(ClientWorld world, int members, bool hasNodes, ClusterInit? init = null, bool isHarsh = false)
    {
        _cluster = new(world, members, hasNodes, isNear: isHarsh && world.Random.Chance(0.8));
        var inMemory = isHarsh && Random.Chance(0.3);
        _engines = new(_cluster) { LateShare = Random.Pick(0, 0.2, 0.5), PromisesInMemory = inMemory };
        _chosen = new(world, _engines);
        _engines.Added += new PositionJudge(_cluster, _chosen).Watch;
        var (callers, lives) = (new Callers(_cluster), new ShortLives(_cluster));
        _keys = [.. callers.Keys, .. lives.Keys];
        (_callers, _listings) = ([lives, callers], new(_cluster, _chosen, _keys));
        if (init is not null)
        {
            _cluster.InitializeAsync = () => ClusterSlots.InitializeAsync(
                [.. _cluster.Servers.Select(new ClusterProcess(_cluster, "init").StoreOf)], init, default);
        }
    }

    private static ClusterInit Plain =>
        new(null, null, Resume: false, AllowSharedServer: false) { AcceptRisk = true };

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

    /// <summary>Some of the jobs, while partitions move between up to three shards.</summary>
    public static (Cluster, IClusterActor[]) DrawShards(ClientWorld world)
    {
        var (teams, weighs) = (world.Random.Between(1, Planners.TeamsMax), world.Random.Chance(0.2));
        var init = Plain with { Teams = teams, Weights = weighs ? DrawWeights(world.Random, teams * Team.Size) : null };
        var jobs = new JobWorkloads(world, teams * Team.Size, hasNodes: true, init, isHarsh: true);
        return jobs.With(
        [
            .. jobs.DrawHarshFaults(mayLose: !weighs), new Planners(jobs._cluster, jobs._keys) { Weighs = weighs },
            jobs.NewChangeJudge(), new ShardJudge(jobs._cluster, jobs._engines, jobs._chosen),
            .. jobs.Sometimes(jobs.NewFollowers(), 0.2), .. jobs.Sometimes(jobs.NewBackups(), 0.2),
            .. jobs.Sometimes(jobs.NewVerifications(), 0.2), .. jobs.Sometimes(jobs.NewCutters()),
            .. jobs.Sometimes(jobs.NewSweepers(isEager: true), 0.7), .. jobs.Sometimes(jobs._listings),
        ]);
    }

    /// <summary>Cuts, installs and erasures overtake each other, with any quorums and weights.</summary>
    public static (Cluster, IClusterActor[]) DrawRaces(ClientWorld world)
    {
        var (random, members) = (world.Random, world.Random.Pick(1, 2, 3, 3, 3, 3, 3, 4, 5, 5));
        var accept = random.Between(1, members);
        var init = random.Pick(
            Plain,
            Plain with { PrepareQuorum = random.Between(members + 1 - accept, members), AcceptQuorum = accept },
            Plain with { Weights = DrawWeights(random, members) });
        var jobs = new JobWorkloads(world, members, hasNodes: true, init, isHarsh: true);
        return jobs.With(
            [.. jobs.DrawHarshFaults(), jobs.NewFollowers(), jobs.NewCutters(), jobs.NewSweepers(isEager: true)]);
    }

    /// <summary>One change of the nodes follows the other, and several processes work on each.</summary>
    public static (Cluster, IClusterActor[]) DrawChanges(ClientWorld world)
    {
        var jobs = new JobWorkloads(world, world.Random.Between(3, 5), hasNodes: true, isHarsh: true);
        return jobs.With(
        [
            .. jobs.DrawHarshFaults(), new Operators(jobs._cluster, count: 1) { AreBusy = true }, jobs.NewChangeJudge(),
            .. jobs.Sometimes(jobs.NewFollowers(), 0.3), .. jobs.Sometimes(jobs.NewCutters()),
            .. jobs.Sometimes(jobs.NewSweepers(isEager: true), 0.3),
        ]);
    }

    /// <summary>The first restore of a cluster, beside callers and changes of the members.</summary>
    public static (Cluster, IClusterActor[]) DrawLoads(ClientWorld world)
    {
        var jobs = new JobWorkloads(world, world.Random.Pick(3, 3, 4, 5), world.Random.Chance(0.5), isHarsh: true);
        return jobs.With(
        [
            .. jobs.DrawHarshFaults(), new FirstLoads(jobs._cluster, jobs._chosen, jobs._keys),
            .. jobs.Sometimes(new Operators(jobs._cluster, count: 1)),
            .. jobs.Sometimes(jobs.NewSweepers(isEager: true), 0.3), .. jobs.Sometimes(jobs.NewCutters(), 0.3),
        ]);
    }

    /// <summary>The continuous backup, beside erasures and changes of the members.</summary>
    public static (Cluster, IClusterActor[]) DrawChains(ClientWorld world)
    {
        var jobs = new JobWorkloads(world, world.Random.Pick(3, 3, 3, 4), world.Random.Chance(0.9), isHarsh: true);
        return jobs.With(
        [
            .. jobs.DrawHarshFaults(), .. jobs.Sometimes(new Operators(jobs._cluster, count: 1), 0.3),
            new ChainWriters(jobs._cluster, jobs._chosen), .. jobs.Sometimes(jobs.NewSweepers(isEager: true), 0.3),
        ]);
    }

    /// <summary>Most are small, so that several slots matter.</summary>
    public static int[] DrawWeights(SimulationRandom random, int slots) =>
        [.. Enumerable.Range(0, slots).Select(_ => random.Pick(1, 1, 1, 1, 2, 2, 3, 4, Half.WeightMax))];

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
        ? [new ClusterFaults(_cluster) { LosesData = false }, NewDecay()]
        : [new ClusterFaults(_cluster) { LosesData = Random.Chance(0.5), LostMax = 1 }];

    /// <summary>Many values reach only some stores. One store may lose data, or one disk may decay.</summary>
    private IClusterActor[] DrawHarshFaults(bool mayLose = true)
    {
        var (refusals, decays) = (Random.Pick(0.02, 0.1, 0.25), mayLose && Random.Chance(0.3));
        var faults = new ClusterFaults(_cluster)
        {
            LosesData = mayLose && !decays && Random.Chance(0.5), LostMax = 1, RefusalRate = refusals, IsHarsh = true,
        };
        return decays ? [faults, NewDecay()] : [faults];
    }

    private IClusterActor[] Sometimes(IClusterActor actor, double chance = 0.5) => Random.Chance(chance) ? [actor] : [];

    private Decay NewDecay() => new(_cluster, _engines, _chosen);

    private Cutters NewCutters() => new(_cluster, _engines, _chosen);

    private ChangeJudge NewChangeJudge() => new(_cluster, _engines, _chosen);

    private BackupOperators NewBackups() => new(_cluster, _chosen, _listings) { Restores = Random.Chance(0.4) };

    private Followers NewFollowers() => new(_cluster, _chosen);

    private Verifications NewVerifications() => new(_cluster, _chosen);

    private Sweepers NewSweepers(bool isEager = false) => new(_cluster, _chosen, isEager);

    /// <summary>The callers are judged last, because their last reads and writes would repair the stores.</summary>
    private (Cluster, IClusterActor[]) With(IClusterActor[] jobs) => (_cluster, [.. jobs, .. _callers]);
}
