using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Security.Cryptography;
using CasPaxos.Grpc;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans;

/// <summary>
/// Decides whether an init may write the file of the node that the settings name as their own. A program may have
/// found these settings in a stray <c>appsettings.json</c>. The file would then become the slot, and the real node
/// would be locked out.
/// </summary>
internal sealed partial class NodeInitStores(
    SiloNode node, IOptions<CasPaxosClusterOptions> options, IServiceProvider services, ILogger<NodeInitStores> logger)
    : IInitStores
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    public ISlotStore Connect(string address, int slot) =>
        new GrpcSlotStore(new Uri(NodeAddress.Of(new Uri(address))), slot, node.Peers);

    public void Validate()
    {
        EarlySettings.ThrowIfInvalid(services);
        if (options.Value.IsUnlisted)
        {
            throw new OrleansConfigurationException(
                $"These are the settings of the spare {options.Value.Node}, which the init would make a member. Run " +
                "the init with the settings of one of the Nodes.");
        }
    }

    public async Task<ISlotStore> ChooseAsync(ISlotStore store, int slot, CancellationToken cancellationToken)
    {
        var cluster = options.Value;
        if (cluster.Node is null || new Uri(cluster.Node) is var address && store.Address != NodeAddress.Of(address))
        {
            return store;
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(Patience);
        if (!await IsVacantAndOursAsync(address, cluster.EndPoint, deadline.Token))
        {
            return new GrpcSlotStore(address, slot, node.Peers);
        }

        LogOwnStore(cluster.Node, Path.GetFullPath(cluster.Store.Path));
        return store;
    }

    /// <summary>True if the address leads to this machine, and no node serves there.</summary>
    private static async Task<bool> IsVacantAndOursAsync(Uri address, EndPoint listen, CancellationToken deadline)
    {
        try
        {
            var found = await Dns.GetHostAddressesAsync(address.IdnHost, deadline);
            return found.Any(IsOfThisMachine)
                ? !await AcceptsAsync(found, address.Port, deadline)
                : listen is IPEndPoint own && await IsForwardedAsync(found, address.Port, own, deadline);
        }
        catch (Exception failure) when (failure is SocketException or IOException or OperationCanceledException)
        {
            return false; // The call of the node says what is wrong with its address.
        }
    }

    private static bool IsOfThisMachine(IPAddress address) => IPAddress.IsLoopback(address)
        || NetworkInterface.GetAllNetworkInterfaces().SelectMany(static one => one.GetIPProperties().UnicastAddresses)
            .Any(own => own.Address.Equals(address));

    private static async Task<bool> AcceptsAsync(IPAddress[] addresses, int port, CancellationToken deadline)
    {
        try
        {
            using var client = new TcpClient();
            await client.ConnectAsync(addresses, port, deadline);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <summary>True if what is sent to an address arrives here, as through a published port of a container.</summary>
    internal static async Task<bool> IsForwardedAsync(
        IPAddress[] addresses, int port, IPEndPoint listen, CancellationToken deadline)
    {
        using var listener =
            listen.Address.Equals(IPAddress.IPv6Any) ? TcpListener.Create(listen.Port) : new TcpListener(listen);
        listener.Start();
        using var sender = new TcpClient();
        await sender.ConnectAsync(addresses, port, deadline);
        var (sent, received) = (RandomNumberGenerator.GetBytes(16), new byte[16]);
        await sender.GetStream().WriteAsync(sent, deadline);
        while (!received.AsSpan().SequenceEqual(sent)) // The other nodes call this port too.
        {
            using var caller = await listener.AcceptTcpClientAsync(deadline);
            await caller.GetStream().ReadAtLeastAsync(received, received.Length, throwOnEndOfStream: false, deadline);
        }

        return true;
    }

    [LoggerMessage(2660, LogLevel.Warning,
        "Node {Node} does not run, so the init creates its store at {Store}. If the node has another DataDirectory, " +
        "move the files there before you start it.")]
    private partial void LogOwnStore(string node, string store);
}
