using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Rejoining;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Simulation.Clusters;

/// <summary>A modelled server, as the shipped code of one process initialises, opens and refills it.</summary>
internal sealed class ModelSlotStore(Cluster cluster, ServerLink link, int number, string address)
    : IRefillableStore, IRejoinableStore
{
    private const string Unfit = "it is read-only.";

    private bool _wasUnfit;

    public string Address => address;

    public Guid? Incarnation => null;

    private ModelServer Server => link.Server;

    public async Task<SlotFacts> ProbeAsync(CancellationToken cancellationToken)
    {
        var facts = new SlotFacts(number, $"Replica {number} at {Address}") { HowToClear = "wipe it" };
        try
        {
            facts = await link.CallAsync("Probe", () => Describe(facts), cancellationToken);
            _wasUnfit = facts.ServerProblem is not null;
            return facts;
        }
        catch (AcceptorUnavailableException failure)
        {
            _wasUnfit = false;
            return facts with { Problem = $"{facts.Place}: {failure.Message}" };
        }
    }

    public Task CreateAsync(StoredIdentity identity, CancellationToken cancellationToken) => WriteAsync(
        "Create",
        disk => disk.Identity is null
            ? disk with { Identity = identity, IsOld = false, ProvedOpening = Server.Opening }
            : throw new ClusterException($"{Address}: another command has initialised it at the same time."),
        cancellationToken);

    public Task CompleteAsync(Configuration configuration, CancellationToken cancellationToken) => WriteAsync(
        "Complete",
        disk => disk.Identity?.AgreesWith(configuration) == true
            ? disk with { Identity = disk.Identity with { Complete = true } }
            : throw new ClusterException($"{Address}: its identity has changed."),
        cancellationToken);

    public Task RefillAsync(Guid former, StoredIdentity identity, CancellationToken cancellationToken) => WriteAsync(
        "Refill",
        disk =>
        {
            RequireIncarnation(former);
            if (disk is { PutBack: null, Identity.Displaced: null } && cluster.Newest.FindSlot(former) is not null)
            {
                cluster.World.Violate($"a refill empties {Server.Name}, which is a member and can serve");
            }

            Server.Serves = false;
            return new() { Identity = identity };
        },
        cancellationToken);

    /// <summary>The model keeps nothing of a former acceptor.</summary>
    public Task DropFormerAsync(Configuration current, CancellationToken cancellationToken) =>
        WriteAsync("Drop", static disk => disk, cancellationToken);

    public Task ConfirmPromotionAsync(Guid incarnation, CancellationToken cancellationToken) => WriteAsync(
        "Confirm",
        disk =>
        {
            RequireIncarnation(incarnation);
            var identity = disk.Identity! with { Displaced = null, IsPromoted = false };
            return disk with { Identity = identity, ProvedOpening = Server.Opening };
        },
        cancellationToken);

    public IRejoinTables OpenForRejoin() => new ModelRejoin(link, () => Describe(new(number, Address)));

    public OpenedSlot Open(Configuration configuration, int slot, SlotServers servers)
    {
        var seat = new SlotSeat(cluster, link.Pooled(), configuration, slot, servers);
        if (cluster.NewStorageAcceptor is { } inStorage)
        {
            return new(inStorage(seat), seat.Incarnation, CanList: false, _ => Task.FromResult(new SlotStatus(null)));
        }

        var acceptor = cluster.NewAcceptor(seat);
        return new(acceptor, seat.Incarnation, CanList: true, acceptor.StatusAsync);
    }

    /// <summary>The probe of a grain storage reads no marks, and does not try to write.</summary>
    private SlotFacts Describe(SlotFacts facts) => facts with
    {
        Problem = cluster.NewStorageAcceptor is null && (Server.Unfit.IsOn ? Unfit : Server.Disk.PutBack) is { } problem
            ? $"{facts.Place}: {problem}"
            : null,
        ServerProblem = Server.Unfit.IsOn ? Unfit : null,
        Server = Server.Name,
        Store = Server.Name,
        Identity = Server.Disk.Identity,
        Offer = Server is { IsNode: true, Disk.Identity: null } && cluster.Processes.Count > 0
            ? new(cluster.Newest.ClusterId, IsSpare: false, FreeBytes: 1L << 40)
            : null,
        Opening = new(Server.Serves, Server.Disk.PutBack, Server.Disk.Marks) { IsUnproved = Server.IsUnproved },
    };

    private void RequireIncarnation(Guid incarnation)
    {
        if (Server.Disk.Identity?.Incarnation != incarnation)
        {
            throw new ClusterException($"{Address} holds another replica now.");
        }
    }

    private Task<StoreDisk> WriteAsync(string what, Func<StoreDisk, StoreDisk> change, CancellationToken stop)
    {
        // An administrator's login can write to a read-only server, which would ruin a standby.
        if (_wasUnfit && what != "Drop")
        {
            cluster.World.Violate($"a command sends '{what}' to {Server.Name}, although it has found it unfit");
        }

        return link.CallAsync(
            what,
            () => Server.Disk = Server.Unfit.IsOn ? throw new ClusterException(Unfit) : change(Server.Disk),
            stop);
    }
}
