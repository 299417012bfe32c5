using CasPaxos.Grpc;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Proposers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans;

/// <summary>Answers the clients that ask this node for the gateways of their Orleans cluster.</summary>
internal sealed class NodeGateways(SiloNode node, IServiceProvider services)
{
    /// <exception cref="AcceptorUnavailableException">This node cannot read the membership now.</exception>
    public async Task<FoundGateways> FindAsync(OrleansIds asked, CancellationToken cancellationToken)
    {
        var own = services.GetRequiredService<IOptions<ClusterOptions>>().Value;
        try
        {
            var found = node.IsWaiting
                ? throw new RegisterGrainUnavailableException("It is starting. Its log says what it waits for.")
                : asked.ClusterId.Length == 0 || asked.ClusterId == own.ClusterId
                ? await FindOwnAsync(cancellationToken)
                : await FindOthersAsync(asked, own, cancellationToken);
            return new([.. found.Select(static one => one.Uri)], own.ClusterId)
            {
                Zones = [.. found.Select(static one => one.Zone)],
            };
        }
        catch (Exception failure) when (failure is RegisterGrainException or InvalidDataException)
        {
            throw new AcceptorUnavailableException(
                $"the node cannot read the membership. {failure.Message.TrimEnd('.')}", mayHaveTakenEffect: false);
        }
    }

    private async Task<IReadOnlyList<(Uri Uri, int Zone)>> FindOwnAsync(CancellationToken cancellationToken) =>
        services.GetRequiredService<IMembershipTable>() is CasPaxosMembershipTable table
            ? (await table.ReadRecordAsync(cancellationToken))?.Gateways ?? []
            : []; // Clients ask the provider that has the membership.

    /// <remarks>Gateways compare only the cluster id, so clients and tools often name no service id.</remarks>
    private async Task<IReadOnlyList<(Uri Uri, int Zone)>> FindOthersAsync(
        OrleansIds asked, ClusterOptions own, CancellationToken cancellationToken)
    {
        var tables = services.GetService<ServiceMembership>()
            ?? new(services.GetRequiredService<RegisterHost>().Registers, Deadline.SilenceMax);
        return await tables.ReadGatewaysAsync(asked.ServiceId, asked.ClusterId, cancellationToken) is [_, ..] found
            ? found
            : await tables.ReadGatewaysAsync(own.ServiceId, asked.ClusterId, cancellationToken);
    }
}
