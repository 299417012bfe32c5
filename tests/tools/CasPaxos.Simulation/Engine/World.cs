using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Simulation;

/// <summary>
/// The simulated cluster of one seed: its parts, and the clock, the random numbers and the trace that they share.
/// </summary>
internal sealed class World
{
    private const long EventsMax = 500_000;

    /// <summary>Longest time from the end of all faults to the answers of all last reads, in ticks.</summary>
    private const long SettleMax = 60 * TimeSpan.TicksPerSecond;

    private readonly Client[] _clients;
    private long _lastStamp;

    public World(long seed, bool traced)
    {
        Random = new SimulationRandom(seed);
        Scenario = ScenarioDrawing.Draw(seed, Random);
        Trace = new Trace(Events, traced);
        Keys =
        [
            .. Scenario.Registers.Select((_, register) => HistoryRecorder.KeyFor(register)), ConfigurationRecord.Key,
        ];
        var incarnations = new Guid[Scenario.Slots];
        for (var i = 0; i < incarnations.Length; i++)
        {
            incarnations[i] = Random.NextGuid();
        }

        Configuration = WeightDrawing.Apply(Scenario, Random.NextGuid(), incarnations);
        Weighs = WeightDrawing.Weighs(seed);
        Invariants = new Invariants(this);
        Databases = [.. incarnations.Select(
            (incarnation, index) => new Database(this, index, new StoreState(incarnation, Configuration)))];

        Supply = new StoreSupply(this);
        Network = new Network(this);
        Nodes = new ProposerNode[Scenario.Nodes];
        for (var i = 0; i < Nodes.Length; i++)
        {
            Nodes[i] = new ProposerNode(this, i);
        }

        Recorder = new HistoryRecorder(Scenario.Registers.Length);
        Workload = new Workload(this);
        _clients = new Client[Scenario.Clients];
        for (var i = 0; i < _clients.Length; i++)
        {
            _clients[i] = new Client(this, i);
        }
    }

    public EventQueue Events { get; } = new();

    public SimulationRandom Random { get; }

    /// <summary>True if slots have weights, and changes give them others.</summary>
    public bool Weighs { get; }

    public Scenario Scenario { get; }

    public Trace Trace { get; }

    public Statistics Statistics { get; } = new();

    public Invariants Invariants { get; }

    /// <summary>The keys of all registers. The last one is the configuration register, which no client uses.</summary>
    public RegisterKey[] Keys { get; }

    public int ConfigurationRegister => Keys.Length - 1;

    /// <summary>All databases that were ever in use, also those that were lost or removed.</summary>
    public Database[] Databases { get; private set; }

    public StoreSupply Supply { get; }

    public Network Network { get; }

    public ProposerNode[] Nodes { get; }

    public Workload Workload { get; }

    public HistoryRecorder Recorder { get; }

    public ChangeCatalog Catalog { get; } = new(custom: Workload.CustomChanges);

    /// <summary>The newest configuration that was decided. Perhaps nobody knows it yet.</summary>
    public Configuration Configuration { get; private set; }

    /// <summary>True if no new fault begins any more.</summary>
    public bool Settling { get; private set; }

    /// <summary>
    /// The virtual time in nanoseconds. It rises with every call, so that a later event has a later time.
    /// </summary>
    public long Stamp() => _lastStamp = Math.Max(_lastStamp + 1, Events.Now * 100);

    public void Add(Database database) => Databases = [.. Databases, database];

    /// <summary>The database that has an incarnation; null if none has it any more.</summary>
    public Database? FindStore(Guid incarnation)
    {
        foreach (var database in Databases)
        {
            if (database.Incarnation == incarnation)
            {
                return database;
            }
        }

        return null;
    }

    /// <summary>Called when the configuration register holds a configuration.</summary>
    public void Decide(Configuration configuration)
    {
        if (configuration.Epoch > Configuration.Epoch)
        {
            var reused = configuration.All.Except(Configuration.All)
                .Intersect(SlotSet.First(Configuration.Members.Length));
            var isAborted = Configuration.Halves is [_, var after] && configuration.Halves[0] != after;
            Statistics.Add(Count.SlotNumbersReused, reused.Count);
            Statistics.Add(Count.ChangesAborted, isAborted ? 1 : 0);
            Configuration = configuration;
            Invariants.Decided();
        }
        else if (configuration.Epoch == Configuration.Epoch && !configuration.IsSameAs(Configuration))
        {
            Invariants.Violate(-1, "one configuration an epoch", $"Epoch {configuration.Epoch} has two of them.");
        }
    }

    /// <summary>Runs the scenario to its end. Then ends all faults and reads every register a last time.</summary>
    public void Run()
    {
        if (Trace.IsOn)
        {
            Trace.Add(-1, $"scenario: {Scenario}");
        }

        var faults = new FaultInjector(this);
        faults.Begin();
        Array.ForEach(_clients, static client => client.Begin());
        BeginWorkers();
        RunUntil(() => Array.TrueForAll(_clients, static client => client.IsDone), "a client waits for ever");
        Settling = true;
        faults.Heal();
        ReadLast();
        foreach (var node in Nodes)
        {
            node.Room.CheckLast();
            node.Retire();
        }
    }

    private void BeginWorkers()
    {
        if (Scenario.Faults.ReconfigureEvery > 0)
        {
            new Controller(this, 0).Begin();
            new Controller(this, 1).Begin();
        }

        if (Scenario.EraseEvery > 0)
        {
            new EraserWorker(this, 0).Begin();
            new EraserWorker(this, 1).Begin();
        }
    }

    private void ReadLast()
    {
        var open = Scenario.Registers.Length;
        var deadline = Events.Now + SettleMax;
        for (var register = 0; register < Scenario.Registers.Length; register++)
        {
            var possible = Scenario.Faults.DamageEvery > 0 ? [] : PossibleReads.Of(this, register);
            if (possible.Count > 1)
            {
                possible.ForEach(found => Recorder.AddPossibleRead(this, register, found));
            }

            new LastRead(this, register, () => open--).Begin();
        }

        RunUntil(() => open == 0 || Events.Now > deadline, "a last read is not answered");
        if (open > 0)
        {
            Invariants.Violate(-1, "liveness", "A register cannot be read although nothing fails any more.");
        }
    }

    private void RunUntil(Func<bool> done, string otherwise)
    {
        while (!done() && Invariants.GoesOn)
        {
            if (!Events.RunNext() || Events.Executed > EventsMax)
            {
                Invariants.Violate(-1, "liveness", $"After {Events.Executed} events, {otherwise}.");
                return;
            }
        }
    }
}
