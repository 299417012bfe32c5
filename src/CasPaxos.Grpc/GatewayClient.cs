using CasPaxos.Grpc.Sessions;
using CasPaxos.Grpc.Wire;
using CasPaxos.Registers.Acceptors;
using Grpc.Core;

namespace CasPaxos.Grpc;

/// <summary>
/// Asks the nodes of a cluster for the gateways of the application. It needs only the credentials of a client, which
/// allow nothing else. The answers name the current nodes, so the client follows changes of the members.
/// Safe for concurrent use.
/// </summary>
internal sealed class GatewayClient : IDisposable
{
    private readonly PeerOptions _options;
    private readonly Lock _gate = new();
    private readonly Uri[] _given;
    private Peer[] _peers;
    private long _epoch; // Of the configuration whose nodes are among the peers.

    /// <summary>Makes a client. The first request connects to the nodes.</summary>
    /// <param name="nodes">The addresses of some or all nodes, in any order.</param>
    /// <param name="options">Must contain the secret for clients, or the certificate of a client.</param>
    /// <exception cref="ArgumentException">An address or an option is invalid.</exception>
    public GatewayClient(IReadOnlyList<Uri> nodes, PeerOptions options)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfZero(nodes.Count, nameof(nodes));
        options.Validate();
        foreach (var node in nodes)
        {
            options.CheckAddress(node);
        }

        _options = options;
        _given = [.. nodes];
        _peers = Rent(_given);
    }

    /// <summary>Asks all nodes at the same time.</summary>
    /// <returns>
    /// The answer of the first node that knows gateways; empty if no node that answers knows any.
    /// </returns>
    /// <exception cref="AcceptorUnavailableException">No node has answered. The message has the reasons.</exception>
    public async Task<IReadOnlyList<Uri>> ListAsync(CancellationToken cancellationToken = default) =>
        (await FindAsync(OrleansIds.OfNodes, cancellationToken)).Uris;

    /// <summary>Does the same as <see cref="ListAsync"/> for any Orleans cluster that uses these nodes.</summary>
    internal async Task<FoundGateways> FindAsync(OrleansIds cluster, CancellationToken cancellationToken)
    {
        var failures = new List<string>();
        FoundGateways? none = null;
        NotSupportedException? closed = null;
        await foreach (var asked in Task.WhenEach(_peers.Select(peer => AskAsync(peer, cluster, cancellationToken))))
        {
            try
            {
                var found = await asked;
                if (found.Uris.Count > 0)
                {
                    return found;
                }

                none = found;
            }
            catch (AcceptorUnavailableException failure)
            {
                failures.Add(failure.Message);
                closed ??= failure.InnerException as NotSupportedException;
            }
        }

        return none ?? throw new AcceptorUnavailableException(
            $"No node returned the gateways. {string.Join(". ", failures)}. {closed?.Message}".TrimEnd(),
            mayHaveTakenEffect: false,
            closed);
    }

    /// <inheritdoc/>
    public void Dispose() => Use([], long.MaxValue);

    private Peer[] Rent(IEnumerable<Uri> nodes) =>
        [.. nodes.Distinct().Select(node => Peer.Rent(node, PeerService.Gateways, _options))];

    /// <summary>Asks other nodes from now on, if their epoch is newer. Nodes that stay keep their sessions.</summary>
    private void Use(IEnumerable<Uri> nodes, long epoch)
    {
        lock (_gate)
        {
            if (epoch > _epoch)
            {
                (var before, _peers, _epoch) = (_peers, Rent(nodes), epoch);
                Array.ForEach(before, static peer => peer.Dispose());
            }
        }
    }

    private async Task<FoundGateways> AskAsync(Peer peer, OrleansIds cluster, CancellationToken cancellationToken)
    {
        var request = new Request
        {
            ListGateways = new ListGateways { ServiceId = cluster.ServiceId, ClusterId = cluster.ClusterId },
        };
        var replies = await SendAsync(peer, request, cancellationToken);
        var list = replies[0].Gateways ?? new GatewayList();

        // The given nodes stay, because this client may reach them only by these addresses.
        var members = list.Nodes.Where(node => _options.FindProblem(node) is null).Select(node => new Uri(node));
        Use(_given.Concat(members), list.Epoch);
        return new([.. list.Uris.Select(uri => new Uri(uri))], list.OwnClusterId) { Zones = list.Zones };
    }

    /// <exception cref="AcceptorUnavailableException">
    /// Its inner exception is a <see cref="NotSupportedException"/> if the node serves no clients.
    /// </exception>
    private async Task<IReadOnlyList<Reply>> SendAsync(Peer peer, Request request, CancellationToken cancellationToken)
    {
        try
        {
            return await peer.AskAsync(request, _options.AnswerTimeout, cancellationToken);
        }
        catch (AcceptorUnavailableException failure)
            when (failure.InnerException is RpcException { StatusCode: StatusCode.Unimplemented })
        {
            const string Remedy =
                "A node tells clients the gateways only if it has a client secret. Set " +
                "CasPaxos:Cluster:ClientSecrets on the nodes, restart them, and give that secret to the client.";
            throw new AcceptorUnavailableException(
                $"{peer.Place}: it serves no clients", mayHaveTakenEffect: false, new NotSupportedException(Remedy));
        }
        catch (AcceptorUnavailableException failure) when (_options.Security.Secrets is not null
            && failure.InnerException is RpcException { StatusCode: StatusCode.Unauthenticated })
        {
            throw new AcceptorUnavailableException(
                $"{failure.Message}. The secret must be one of the node's ClientSecrets, and not of its ClusterSecrets",
                mayHaveTakenEffect: false,
                failure.InnerException);
        }
    }
}
