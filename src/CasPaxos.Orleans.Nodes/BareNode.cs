using System.Net;
using CasPaxos.Grpc;
using CasPaxos.Grpc.Serving;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite;
using CasPaxos.Sqlite.Storage;
using Microsoft.Extensions.Logging.Abstractions;

namespace CasPaxos.Orleans;

/// <summary>A node without a silo, for tests: it serves one slot on the loopback address.</summary>
/// <param name="addresses">The addresses of all nodes, by slot.</param>
/// <param name="slot">The slot of this node.</param>
/// <param name="folder">The folder of its store.</param>
/// <param name="secret">The secret of the cluster.</param>
internal sealed class BareNode(IReadOnlyList<Uri> addresses, int slot, string folder, string secret)
{
    /// <summary>Enough for the largest value that a silo can allow.</summary>
    private const int FrameBytesMax = 128 * 1024 * 1024;

    private readonly SqliteAcceptorOptions _options =
        new() { Path = Path.Combine(folder, SqliteAcceptorOptions.FileOfNode), AllowAnyFileSystem = true };

    private (SharedStore Store, HostedSlot Slot, AcceptorServer Server)? _running;

    /// <summary>Makes a cluster of new nodes, before they start.</summary>
    public static Task InitializeAsync(IEnumerable<BareNode> nodes, CancellationToken cancellationToken) =>
        ClusterSlots.InitializeAsync(
            [.. nodes.Select(node => node.FindOwn())],
            new ClusterInit(null, null, Resume: false, AllowSharedServer: true),
            cancellationToken);

    /// <summary>Serves the slot; does nothing if it is served already.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        if (_running is not null)
        {
            return;
        }

        var peers = new PeerOptions { Security = new() { Secrets = () => [secret] }, AllowSharedServer = true };
        ISlotStore[] stores =
        [
            FindOwn(), // A hosted slot expects its own store first.
            .. addresses.Index().Where(other => other.Index != slot)
                .Select(other => new GrpcSlotStore(other.Item, other.Index, peers)),
        ];
        var members = new OpenedMembers(new FoundStores(stores, static (_, _, _) => null), new SlotServers(true));
        var hosted = new HostedSlot(stores[0], members);
        var options = new AcceptorServerOptions
        {
            Listen = new IPEndPoint(IPAddress.Loopback, addresses[slot].Port),
            Security = peers.Security,
            FrameBytesMax = FrameBytesMax,
        };
        var server = new AcceptorServer(hosted, options, NullLoggerFactory.Instance);
        _running = (SharedStore.Rent(_options), hosted, server);
        try
        {
            await server.StartAsync(cancellationToken);
        }
        catch
        {
            await StopAsync();
            throw;
        }
    }

    /// <summary>Ends all connections and closes the store; does nothing if the node does not run.</summary>
    public async Task StopAsync()
    {
        if (_running is var (store, hosted, server))
        {
            _running = null;
            await server.StopAsync();
            await server.DisposeAsync();
            await hosted.DisposeAsync();
            await store.ReleaseAsync();
        }
    }

    private SqliteSlotStore FindOwn() => new(_options, slot, NodeAddress.Of(addresses[slot]));
}
