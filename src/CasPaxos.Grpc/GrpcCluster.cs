using System.Collections.Immutable;
using CasPaxos.Registers;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Grpc;

/// <summary>The acceptors of one cluster. Each of them is on a node.</summary>
public sealed class GrpcCluster : IOpenedCluster, IDisposable
{
    private readonly OpenedCluster _opened;

    private GrpcCluster(OpenedCluster opened)
    {
        _opened = opened;
        Configuration = opened.Configuration;
        Acceptors = [.. opened.Slots.Select(slot => (GrpcAcceptor)slot.Acceptor)];
        Warnings = opened.Warnings;
    }

    /// <summary>The configuration that a prepare quorum of the nodes agreed on when the cluster was opened.</summary>
    public Configuration Configuration { get; }

    /// <summary>The acceptors in the order of the slots. Includes those that could not be reached.</summary>
    public ImmutableArray<GrpcAcceptor> Acceptors { get; }

    /// <summary>Warnings for the operator: slots that did not serve at the start, and slots on one server.</summary>
    public ImmutableArray<string> Warnings { get; }

    OpenedCluster IOpenedCluster.Opened => _opened;

    /// <summary>Initialises a cluster of new, empty nodes. Call it once in the life of a cluster (rule 18).</summary>
    /// <param name="nodes">The addresses of the nodes, in any order.</param>
    /// <param name="options">Credentials and timeouts.</param>
    /// <param name="resume">True to finish an initialisation that was interrupted.</param>
    /// <param name="cancellationToken">
    /// Stops the initialisation. Finish it later with <paramref name="resume"/>.
    /// </param>
    /// <returns>The configuration. Its quorums are majorities.</returns>
    /// <exception cref="ArgumentException">An address or an option is invalid. Nothing was changed.</exception>
    /// <exception cref="GrpcClusterException">A node cannot be reached, or has an acceptor already.</exception>
    public static async Task<Configuration> InitializeAsync(
        IReadOnlyList<Uri> nodes,
        PeerOptions options,
        bool resume = false,
        CancellationToken cancellationToken = default)
    {
        var slots = Find(nodes, options);
        try
        {
            var init = new ClusterInit(PrepareQuorum: null, AcceptQuorum: null, resume, options.AllowSharedServer);
            return (await ClusterSlots.InitializeAsync(slots, init, cancellationToken)).Configuration;
        }
        catch (ClusterException refused)
        {
            throw new GrpcClusterException(refused.Message, refused.InnerException);
        }
        finally
        {
            OpenedCluster.Close(slots);
        }
    }

    /// <summary>Reads the configuration from the nodes, and connects to their acceptors.</summary>
    /// <param name="nodes">
    /// Addresses of nodes, in any order. One that can be reached is enough: the others are in the configuration.
    /// </param>
    /// <param name="options">Credentials and timeouts.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ArgumentException">An address or an option is invalid.</exception>
    /// <exception cref="GrpcClusterException">
    /// No node knows a configuration, or fewer nodes than a prepare quorum can be used.
    /// </exception>
    public static async Task<GrpcCluster> OpenAsync(
        IReadOnlyList<Uri> nodes, PeerOptions options, CancellationToken cancellationToken = default)
    {
        var slots = Find(nodes, options);
        try
        {
            return new GrpcCluster(await ClusterSlots.OpenAsync(
                slots,
                (_, address, slot) => address.StartsWith("http", StringComparison.Ordinal)
                    ? new GrpcSlotStore(new Uri(address), slot, options)
                    : null, // A database, for which there is no login here.
                options.AllowSharedServer,
                cancellationToken));
        }
        catch (ClusterException refused)
        {
            throw new GrpcClusterException(refused.Message, refused.InnerException);
        }
    }

    /// <summary>Returns the state of every slot.</summary>
    /// <returns>In the order of the slots. Includes those that do not answer.</returns>
    public async Task<IReadOnlyList<SlotStatus>> StatusAsync(CancellationToken cancellationToken = default) =>
        await Task.WhenAll(Acceptors.Select(acceptor => acceptor.StatusAsync(cancellationToken)));

    /// <summary>Closes the connections.</summary>
    public void Dispose() => _opened.Dispose();

    private static ImmutableArray<GrpcSlotStore> Find(IReadOnlyList<Uri> nodes, PeerOptions options)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        if (nodes.Count is 0 or > Configuration.SlotsMax)
        {
            throw new ArgumentException(
                $"There are {nodes.Count} nodes, but a cluster has 1 to {Configuration.SlotsMax}.", nameof(nodes));
        }

        foreach (var node in nodes)
        {
            options.CheckAddress(node);
        }

        return [.. nodes.Select((node, slot) => new GrpcSlotStore(node, slot, options))];
    }
}
