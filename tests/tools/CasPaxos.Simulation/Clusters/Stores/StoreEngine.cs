using CasPaxos.Acceptors;
using CasPaxos.Copies;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Cuts;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// What a server does besides answering batches: its journal, and the shipped <see cref="Installs"/> and
/// <see cref="SnapshotSet"/>. Call its methods in a request to the server.
/// </summary>
internal sealed class StoreEngine
{
    /// <summary>Begins the name of a request that needs no writer, so that a hold does not stop it.</summary>
    public const string OfSnapshot = "Snapshot: ";

    private readonly List<ModelSnapshot> _holding = [];
    private readonly List<Action> _waiting = [];
    private readonly TimeProvider _clock;
    private readonly int _journalMax;
    private readonly int _pageRowsMax;
    private (Guid? Incarnation, Installs Installs, SnapshotSet Snapshots)? _opening;
    private PromiseMemory? _promises;
    private bool _hasLargeTable;

    public StoreEngine(ClientWorld world, ModelServer server)
    {
        (World, Server, _clock) = (world, server, new ClientProcess(world).Clock);
        (_journalMax, _pageRowsMax) = (world.Random.Pick(4, 20, 1000), world.Random.Pick(3, 10, 1000));
        server.RowChanged += OnRowChanged;
        server.Crashed += Close;
        server.Crashed += () => _promises = null;
        server.Defer = Defer;
    }

    /// <summary>Raised before a row is installed, with the row that takes its place.</summary>
    public event Action<RegisterKey, AcceptorRow>? Installing;

    /// <summary>Raised when a row to install arrives, before the store decides about it.</summary>
    public event Action<RegisterKey>? Offered;

    /// <summary>Raised before it stores its position in the journal of a peer.</summary>
    public event Action<Guid, long>? Positioning;

    public ClientWorld World { get; }

    public ModelServer Server { get; }

    /// <summary>The share of the messages of jobs that are late during the faults.</summary>
    public double LateShare { get; init; }

    public long FreeBytes { get; set; } = 100L << 30;

    public SnapshotSet Snapshots => Opening.Snapshots;

    /// <summary>All snapshots for which it has stood still.</summary>
    public List<ModelSnapshot> Holds { get; } = [];

    /// <summary>A store that was refilled is opened again.</summary>
    private (Guid? Incarnation, Installs Installs, SnapshotSet Snapshots) Opening
    {
        get
        {
            if (_opening?.Incarnation != Server.Disk.Identity?.Incarnation)
            {
                Close();
            }

            return _opening ??= (
                Server.Disk.Identity?.Incarnation,
                new Installs(World.Random.NextGuid(), cells: World.Random.Pick(1, 64)),
                new(epoch => Task.FromResult(ModelSnapshot.Open(this, epoch)), why => Server.Refusal(why), _clock)
                {
                    IsDatabase = !Server.IsNode,
                });
        }
    }

    /// <summary>A real store ends a page early if its values are large, or its disk is slow.</summary>
    public int DrawPageRows() => World.Random.Between(1, _pageRowsMax);

    public ScanPage Scan(ScanRequest request) =>
        Server.Disk.Scan(request with { Limit = Math.Min(request.Limit, DrawPageRows()) });

    /// <summary>Decides by the shipped <see cref="PromiseMemory"/>, which a crash empties.</summary>
    /// <remarks>
    /// Registers that share a cell refuse each other's ballots, so repairs would need many tries. A tiny table counts
    /// as a fault, and ends with the others.
    /// </remarks>
    public Decision DecideInMemory(RegisterKey key, AcceptorState state, AcceptorRequest request, bool isCalm)
    {
        if (_promises is null || isCalm != _hasLargeTable)
        {
            var (random, ceiling) = (World.Random, Server.Disk.Ceiling);
            var cells = isCalm ? 1 << 14 : random.Pick(1, 64);
            (_promises, _hasLargeTable) =
                (new(ceiling, cells, exemptBytes: random.Pick(0, 10_000), random.Pick(3_000, 1_000_000)), isCalm);
        }

        var decision = _promises.Decide(key, state, request, Ballot.CounterAt(_clock.GetUtcNow()));
        _promises.Commit();
        if (_promises.Ceiling != Server.Disk.Ceiling)
        {
            Server.Disk = Server.Disk with { Ceiling = _promises.Ceiling };
        }

        return decision;
    }

    public StoreDisk WritePosition(Guid peer, long position)
    {
        Positioning?.Invoke(peer, position);
        var journal = Server.Disk.Journal;
        journal = journal with { Positions = journal.Positions.SetItem(peer, position) };
        return Server.Disk = Server.Disk with { Journal = journal };
    }

    public InstallTicket BeginInstall() => Opening.Installs.Begin();

    /// <returns>False if the shipped rules refuse the row.</returns>
    public bool Install(long epoch, InstallTicket ticket, CopiedRow copy)
    {
        Offered?.Invoke(copy.Key);
        var state = Server.Disk.State.Of(row: null).For(copy.Key, Server.Disk.Rows.GetValueOrDefault(copy.Key));
        if (Opening.Installs.Decide(state, epoch, ticket, copy) is not { } row)
        {
            return false;
        }

        World.Note("note", $"{Server.Name} installs {copy.Accepted} of {copy.Key}.", copy.Key);
        Installing?.Invoke(copy.Key, row);
        Server.Persist(copy.Key, state with { Row = row });
        return true;
    }

    public void StandStill(ModelSnapshot snapshot)
    {
        _holding.Add(snapshot);
        Holds.Add(snapshot);
    }

    /// <summary>Lets the waiting requests run, if no hold is left.</summary>
    public void GoOn()
    {
        foreach (var ended in _holding.FindAll(static snapshot => !snapshot.StopsChanges))
        {
            ended.WentOnAt = World.Stamp();
            _holding.Remove(ended);
        }

        if (_holding.Count == 0)
        {
            _waiting.ForEach(static again => again());
            _waiting.Clear();
        }
    }

    private bool Defer(string what, Action again)
    {
        var waits = _holding.Exists(static snapshot => snapshot.StopsChanges)
            && !what.StartsWith(OfSnapshot, StringComparison.Ordinal);
        if (waits)
        {
            _waiting.Add(again);
        }

        return waits;
    }

    private void OnRowChanged(RegisterKey key)
    {
        var row = Server.Disk.Rows.GetValueOrDefault(key);
        if (row is null)
        {
            Opening.Installs.OnErased(key);
        }

        var journal = Server.Disk.Journal.With(key, row?.Accepted ?? Ballot.Zero, _journalMax);
        Server.Disk = Server.Disk with { Journal = journal };
    }

    private void Close()
    {
        _opening?.Snapshots.Dispose();
        _opening = null;
    }
}
