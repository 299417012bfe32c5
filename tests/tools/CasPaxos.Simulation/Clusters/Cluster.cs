using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>The modelled servers and the processes of one seed. Times are in seconds.</summary>
internal sealed class Cluster
{
    /// <summary>For so long after the init, faults begin.</summary>
    public const double FaultSeconds = 20;

    /// <summary>The longest time of one fault.</summary>
    public const double FaultMax = 6;

    private readonly List<(ClusterProcess Process, Action Killed)> _processes = [];
    private readonly List<ModelServer> _first;
    private readonly bool _isNear;
    private Configuration? _newest;
    private Configuration? _adopted;
    private double _calmFrom = double.MaxValue;

    /// <param name="world">The time and the random numbers.</param>
    /// <param name="members">How many servers the init gets.</param>
    /// <param name="hasNodes">False for databases.</param>
    /// <param name="isNear">True if no server is far away, so that more steps fit into the time of the faults.</param>
    public Cluster(ClientWorld world, int members, bool hasNodes, bool isNear = false)
    {
        (World, HasNodes, _isNear) = (world, hasNodes, isNear);
        _first = [.. Enumerable.Range(0, members).Select(_ => AddServer())];
        Options = JudgedClient.OptionsFor(8L << 30, hasGrains: false) with
        {
            BatchMax = Random.Pick(2, 256),
            ProposersMax = Random.Pick(2, 10_000),
            ProposerIdleMax = TimeSpan.FromSeconds(5),
        };
    }

    public event Action<ModelServer>? ServerAdded;

    /// <summary>Raised when the first store adopts a new configuration, with the newest one before it.</summary>
    public event Action<Configuration, Configuration>? Advanced;

    public ClientWorld World { get; }

    public SimulationRandom Random => World.Random;

    public bool HasNodes { get; }

    public RegisterClientOptions Options { get; }

    /// <summary>All servers, also those that are no members.</summary>
    public List<ModelServer> Servers { get; } = [];

    /// <summary>Makes the acceptors of all processes. A subclass can add further abilities of a store.</summary>
    public Func<SlotSeat, ModelAcceptor> NewAcceptor { get; set; } = static seat => new(seat);

    /// <summary>Makes them instead if the replicas are in grain storage; otherwise null.</summary>
    public Func<SlotSeat, IAcceptor>? NewStorageAcceptor { get; set; }

    /// <summary>Initialises the stores; null for a plain init without faults.</summary>
    public Func<Task>? InitializeAsync { get; set; }

    /// <summary>True once a row was damaged.</summary>
    public bool HasDamage { get; set; }

    /// <summary>The processes that are alive.</summary>
    public List<ClusterProcess> Processes =>
        [.. _processes.Select(static one => one.Process).Where(static one => !one.Process.IsDead)];

    /// <summary>True when no further fault begins. The last one ends within <see cref="FaultMax"/>.</summary>
    public bool IsCalm => World.Now >= _calmFrom;

    /// <summary>The newest configuration that any store has had. Only faults and judges may use it.</summary>
    public Configuration Newest => _newest = Servers.Select(static server => server.Disk.Identity?.Configuration)
        .Prepend(_newest).OfType<Configuration>().MaxBy(static configuration => configuration.Epoch)!;

    /// <summary>The slots of <see cref="Newest"/> whose data is lost, old, or not confirmed yet.</summary>
    public SlotSet Lost => SlotSet.Of(Newest.All.ToList().Where(slot =>
        ServerOf(slot).Disk is not { IsOld: false, IsCopy: false, Identity: { Displaced: null } identity }
        || identity.Incarnation != Newest.Incarnations[slot]));

    /// <summary>Returns the server at the address of a slot of <see cref="Newest"/>.</summary>
    public ModelServer ServerOf(int slot) => Servers.Single(server => server.IsAt(Newest.Members[slot].Address));

    public ModelServer AddServer()
    {
        var trip = Random.Pick(0.001, 0.001, 0.02, 0.06) / (_isNear ? 10 : 1);
        var costs = new StoreCosts(trip, Random.Pick(0.001, 0.005) / (_isNear ? 5 : 1), Write: 0) { Jitter = 0.5 };
        Servers.Add(new(World, $"{(HasNodes ? "node" : "db")}{Servers.Count}", HasNodes, costs));
        Servers[^1].Adopted += OnAdopted;
        ServerAdded?.Invoke(Servers[^1]);
        return Servers[^1];
    }

    /// <summary>Returns the servers in the options of a process that starts now.</summary>
    public List<ModelServer> DrawListed()
    {
        var members = Newest.All.ToList().ConvertAll(ServerOf);
        var intact = Newest.All.Except(Lost).ToList().ConvertAll(ServerOf);

        // A process that knows only former members cannot find the cluster (limit 30).
        return Random.Pick(members, members, [.. _first.Union(members)], [Random.Pick<ModelServer>([.. intact])]);
    }

    /// <summary>Starts a process, which opens the cluster and then works. Faults may pause or kill it.</summary>
    /// <param name="role">Begins its name.</param>
    /// <param name="work">Runs on the process. An exception is a violation.</param>
    /// <returns>True when the work has ended, and the process is still open. False if it was killed before.</returns>
    public Task<bool> StartProcess(string role, Func<ClusterProcess, Task> work)
    {
        var process = new ClusterProcess(this, $"{role} {_processes.Count}");
        var ended = new TaskCompletionSource<bool>();
        _processes.Add((process, () => ended.TrySetResult(false)));
        World.Start(process.Process, async () =>
        {
            await process.OpenAsync();
            await work(process);
            ended.TrySetResult(true);
        });
        return ended.Task;
    }

    /// <summary>Does the same, and starts another process whenever one is killed before its work has ended.</summary>
    public async Task KeepRunningAsync(string role, Func<ClusterProcess, Task> work)
    {
        while (!await StartProcess(role, work))
        {
            await World.SleepAsync(Random.NextDouble());
        }
    }

    /// <summary>Ends the time of the faults early.</summary>
    public void Calm() => _calmFrom = World.Now;

    public void Kill(ClusterProcess process)
    {
        World.Note("fault", $"{process.Name} ends.");
        process.Process.IsDead = true;
        _processes.Find(one => one.Process == process).Killed();
    }

    /// <summary>Initialises the cluster, lets the actors work and judge, and closes all processes.</summary>
    public async Task RunAsync(IReadOnlyList<IClusterActor> actors)
    {
        var init = new ClusterProcess(this, "init");
        await (InitializeAsync?.Invoke() ?? ClusterSlots.InitializeAsync(
            [.. _first.Select(init.StoreOf)], new(null, null, Resume: false, AllowSharedServer: false), default));
        (_calmFrom, _adopted) = (World.Now + FaultSeconds, Newest);
        await Task.WhenAll(actors.Select(static actor => actor.RunAsync()));
        foreach (var actor in actors)
        {
            await actor.JudgeAsync();
        }

        await Task.WhenAll(from one in Processes where one.IsOpen select one.Process.RunAsync(one.CloseAsync));
    }

    private void OnAdopted()
    {
        if (_adopted is { } before && Newest.Epoch > before.Epoch)
        {
            _adopted = Newest;
            Advanced?.Invoke(before, _adopted);
        }
    }
}
