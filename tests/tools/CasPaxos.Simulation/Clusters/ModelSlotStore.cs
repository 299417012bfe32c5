using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Simulation.Clusters;

/// <summary>A modelled server, as the shipped code of one process initialises, opens and refills it.</summary>
internal sealed class ModelSlotStore(Cluster cluster, ServerLink link, int number) : IRefillableStore
{
    public string Address => Server.Address;

    public Guid? Incarnation => null;

    private ModelServer Server => link.Server;

    public async Task<SlotFacts> ProbeAsync(CancellationToken cancellationToken)
    {
        var facts = new SlotFacts(number, $"Replica {number} at {Address}") { HowToClear = "wipe it" };
        try
        {
            return await link.CallAsync("Probe", () => Describe(facts), cancellationToken);
        }
        catch (AcceptorUnavailableException failure)
        {
            return facts with { Problem = $"{facts.Place}: {failure.Message}" };
        }
    }

    public Task CreateAsync(StoredIdentity identity, CancellationToken cancellationToken) => WriteAsync(
        "Create",
        disk => disk.Identity is null
            ? disk with { Identity = identity }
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
            return disk with { Identity = disk.Identity! with { Displaced = null, IsPromoted = false } };
        },
        cancellationToken);

    public OpenedSlot Open(Configuration configuration, int slot, SlotServers servers)
    {
        var acceptor = cluster.NewAcceptor(new(cluster, link, configuration, slot, servers));
        return new(acceptor, configuration.Incarnations[slot], CanList: true, acceptor.StatusAsync);
    }

    private SlotFacts Describe(SlotFacts facts) => facts with
    {
        Problem = Server.Disk.PutBack is { } problem ? $"{facts.Place}: {problem}" : null,
        Server = Server.Name,
        Store = Server.Name,
        Identity = Server.Disk.Identity,
        Opening = new(Server.Serves, Server.Disk.PutBack, Server.Disk.Marks),
    };

    private void RequireIncarnation(Guid incarnation)
    {
        if (Server.Disk.Identity?.Incarnation != incarnation)
        {
            throw new ClusterException($"{Address} holds another replica now.");
        }
    }

    private Task<StoreDisk> WriteAsync(string what, Func<StoreDisk, StoreDisk> change, CancellationToken stop) =>
        link.CallAsync(what, () => Server.Disk = change(Server.Disk), stop);
}
