using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>One seed of a whole cluster: the shipped library in several processes, over modelled servers.</summary>
internal static class ClusterRun
{
    public const long FirstSeed = 2_000_000_000;

    /// <summary>Each workload has a range of so many seeds, so a further workload changes no seed's meaning.</summary>
    private const long SeedsOfWorkload = 100_000_000;

    private static readonly (string Name, Func<ClientWorld, (Cluster, IClusterActor[])> Draw)[] Workloads =
    [
        ("Stores", DrawStores), ("Members", DrawMembers), ("Marks", DrawMarks), ("Storage", DrawStorage),
        ("Backups", JobWorkloads.DrawBackups), ("CatchUp", JobWorkloads.DrawCatchUp),
        ("Erasure", JobWorkloads.DrawErasure), ("Jobs", JobWorkloads.DrawJobs), ("Shards", JobWorkloads.DrawShards),
        ("Races", JobWorkloads.DrawRaces), ("Changes", JobWorkloads.DrawChanges), ("Loads", JobWorkloads.DrawLoads),
        ("Rollback", DrawRollback), ("Rejoins", Caretakers.Draw), ("Standbys", Caretakers.DrawSecondPromotion),
    ];

    public static string WorkloadOf(long seed) => Workloads[NumberOf(seed)].Name;

    public static long FirstSeedOf(string workload) =>
        FirstSeed + (SeedsOfWorkload * Array.FindIndex(Workloads, one => one.Name == workload));

    /// <summary>Returns the seeds of all workloads in turn, for the numbers from 0 on.</summary>
    public static long SeedOf(long number) =>
        FirstSeed + (SeedsOfWorkload * (number % Workloads.Length)) + (number / Workloads.Length % SeedsOfWorkload);

    public static void Play(ClientWorld world)
    {
        var (name, draw) = Workloads[NumberOf(world.Seed)];
        var (cluster, actors) = draw(world);
        var servers = $"{cluster.Servers.Count} {(cluster.HasNodes ? "nodes" : "databases")}";
        world.Note("note", $"{name}: {servers}; {string.Join<IClusterActor>("; ", actors)}");
        world.Play(() => cluster.RunAsync(actors));
        world.CheckHistory();
    }

    private static long NumberOf(long seed) => (seed - FirstSeed) / SeedsOfWorkload % Workloads.Length;

    private static (Cluster, IClusterActor[]) DrawStores(ClientWorld world)
    {
        var cluster = new Cluster(world, world.Random.Pick(3, 3, 4, 5), hasNodes: world.Random.Chance(0.5));
        return (cluster, [new ClusterFaults(cluster), new Callers(cluster)]);
    }

    private static (Cluster, IClusterActor[]) DrawMembers(ClientWorld world)
    {
        var cluster = new Cluster(world, world.Random.Pick(3, 3, 4, 5), hasNodes: world.Random.Chance(0.6));
        var engines = new StoreEngines(cluster) { PromisesInMemory = true };
        var judge = new ChangeJudge(cluster, engines, new(world, engines));
        var operators = new Operators(cluster, count: world.Random.Between(1, 2));
        var faults = new ClusterFaults(cluster) { LostMax = 1, RefusalRate = world.Random.Pick(0, 0.1, 0.3) };
        var rollCalls = new RollCalls(cluster, operators);
        return (cluster, [faults, operators, rollCalls, new Callers(cluster), judge]);
    }

    private static (Cluster, IClusterActor[]) DrawMarks(ClientWorld world)
    {
        var weights = world.Random.Pick<int[]?>(null, null, null, [2, 2, 1], [2, 1, 2, 1, 1]);
        var cluster = new Cluster(world, weights?.Length ?? world.Random.Pick(3, 3, 3, 5), world.Random.Chance(0.4));
        cluster.InitializeAsync = new Founders(cluster, weights).RunAsync;
        var operators = new Operators(cluster, count: world.Random.Between(0, 1)) { OnlyRepair = true };
        var faults = new ClusterFaults(cluster) { TroublesWitnesses = true };
        return (cluster, [faults, new Callers(cluster), operators, new MarkDrills(cluster)]);
    }

    private static (Cluster, IClusterActor[]) DrawRollback(ClientWorld world)
    {
        var cluster = new Cluster(world, members: 3, hasNodes: true);
        _ = new StoreEngines(cluster);
        return (cluster, [new Rollback(cluster)]);
    }

    private static (Cluster, IClusterActor[]) DrawStorage(ClientWorld world)
    {
        var cluster = new Cluster(world, members: 3, hasNodes: false);
        var failovers = new Failovers(cluster);
        return (cluster, [new Callers(cluster) { PauseMax = 0.6, NeedsProgress = !failovers.MayEndQuorum }, failovers]);
    }
}
