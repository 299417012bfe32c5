using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>A process that opens the cluster with the shipped code, as a silo or a command does.</summary>
internal sealed class ClusterProcess(Cluster cluster, string name)
{
    private OpenedCluster? _opened;
    private JudgedClient? _client;
    private IDisposable? _following;

    public string Name => name;

    public ClientProcess Process { get; } = new(cluster.World, skew: cluster.Random.Pick(0, 0, -3, 2));

    /// <summary>True from the end of <see cref="OpenAsync"/> until the process is closed or dies.</summary>
    public bool IsOpen => _following is not null && !Process.IsDead;

    public OpenedCluster Opened => _opened ?? throw new InvalidOperationException($"{name} is not open.");

    /// <summary>Records its operations for the checker.</summary>
    public JudgedClient Client => _client ?? throw new InvalidOperationException($"{name} is not open.");

    public RegisterClient Registers => Client.Registers;

    /// <summary>Returns the store at an address, over this process's network.</summary>
    public ISlotStore? Find(IReadOnlyList<ISlotStore> given, string address, int slot) =>
        cluster.Servers.Find(server => server.IsAt(address)) is { } found
            ? new ModelSlotStore(cluster, new(cluster.World, name, found), slot, address)
            : null;

    public ISlotStore StoreOf(ModelServer server, int slot) => Find([], server.Address, slot)!;

    /// <summary>Tries until a quorum answers. Call it on <see cref="Process"/>.</summary>
    public async Task OpenAsync()
    {
        while ((_opened = await TryOpenAsync()) is null)
        {
            await cluster.World.SleepAsync(0.5);
        }

        _client = new(cluster.World, name, Process, () => new(
            _opened.Configuration,
            stripes: 1,
            (configuration, _) => [.. _opened.Open(configuration).Select(static IAcceptor? (slot) => slot?.Acceptor)],
            stripeOf: static _ => 0,
            options: cluster.Options));
        _following = Registers.Configurations.Follow();
    }

    /// <summary>Closes the cluster, and checks that nothing is left over. Call it on <see cref="Process"/>.</summary>
    public async Task CloseAsync()
    {
        _following?.Dispose();
        _following = null;
        await Task.WhenAll(Opened.Open(Registers.Configuration).Select(static slot => slot?.Acceptor)
            .OfType<ModelAcceptor>().Select(static acceptor => acceptor.SettleAsync()));
        Opened.Dispose();
        await Client.CheckLeftoversAsync();
        Process.IsDead = true;
    }

    private async Task<OpenedCluster?> TryOpenAsync()
    {
        try
        {
            return await ClusterSlots.OpenAsync(
                [.. cluster.DrawListed().Select(StoreOf)],
                Find,
                allowSharedServer: false,
                CancellationToken.None,
                stragglersMax: cluster.Random.Chance(0.5) ? TimeSpan.FromSeconds(0.2) : null);
        }
        catch (ClusterException refused) when (refused.MayPass)
        {
            cluster.World.Note("note", $"{name} cannot open the cluster. {refused.Message}");
            return null;
        }
    }
}
