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

    public StoreEngine(ClientWorld world, ModelServer server)
    {
        (World, Server, _clock) = (world, server, new ClientProcess(world).Clock);
        (_journalMax, _pageRowsMax) = (world.Random.Pick(4, 20, 1000), world.Random.Pick(3, 10, 1000));
        server.RowChanged += OnRowChanged;
        server.Crashed += Close;
        server.Defer = Defer;
    }

    /// <summary>Raised before a row is installed, with the row that takes its place.</summary>
    public event Action<RegisterKey, AcceptorRow>? Installing;

    public ClientWorld World { get; }

    public ModelServer Server { get; }

    /// <summary>The share of the messages of jobs that are late during the faults.</summary>
    public double LateShare { get; init; }

    public long FreeBytes { get; set; } = 100L << 30;

    public SnapshotSet Snapshots => Opening.Snapshots;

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

    public ScanPage Scan(ScanRequest request)
    {
        var page = Server.Disk.Scan(request with { Limit = Math.Min(request.Limit, DrawPageRows()) });
        var ceiling = Server.Disk.Rows.Values.Select(static row => row.Promised).Append(page.Floors.Ballot).Max();
        return Server.HasCeiling && request.IsOfChange
            ? page with { Floors = page.Floors with { Ballot = ceiling } }
            : page;
    }

    public InstallTicket BeginInstall() => Opening.Installs.Begin();

    /// <returns>False if the shipped rules refuse the row.</returns>
    public bool Install(long epoch, InstallTicket ticket, CopiedRow copy)
    {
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

    public void StandStill(ModelSnapshot snapshot) => _holding.Add(snapshot);

    /// <summary>Lets the waiting requests run, if no hold is left.</summary>
    public void GoOn()
    {
        _holding.RemoveAll(static snapshot => !snapshot.StopsChanges);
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
