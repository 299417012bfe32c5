using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Placement;
using CasPaxos.Orleans.Wire;
using CasPaxos.Registers.Acceptors;
using Microsoft.Extensions.Options;
using Orleans.Concurrency;
using Orleans.GrainDirectory;

namespace CasPaxos.Orleans.Service;

/// <summary>
/// Gives the proposers of this silo an address, lists registers, and reports the service's status. It has no state.
/// </summary>
[GrainType("caspaxos.service")]
[StatelessWorker(1), Reentrant, GrainDirectory(ComputedDirectory.Name)]
internal sealed class RegisterServiceGrain(
    SiloRegisters registers,
    ClientRequests clients,
    ClientKeys keys,
    AcceptorMap map,
    IOptions<CasPaxosOptions> options,
    IClusterMembershipService membership) : Grain, IRegisterServiceGrain
{
    public Task<AnswersMessage> ExecuteAsync(Guid batch, RequestMessage[] requests) =>
        clients.ExecuteAsync(AccessFilter.Caller, batch, requests);

    public Task<AnswersMessage> CollectAsync(Guid batch) => clients.CollectAsync(batch);

    public Task CancelAsync(Guid batch, int index)
    {
        clients.Cancel(batch, index);
        return Task.CompletedTask;
    }

    public async Task<PageMessage> ListAsync(ListQueryMessage query, CancellationToken cancellationToken)
    {
        clients.Admit(AccessFilter.Caller, AccessRights.Read, query.Prefix, "List");
        var page = await registers.ListAsync(query.ToQuery(), cancellationToken);
        return PageMessage.From(keys.Admitted(page), query.WithValues);
    }

    public async Task<ServiceStatus> StatusAsync(CancellationToken cancellationToken)
    {
        var configuration = registers.Configuration;
        var slots = await Task.WhenAll(Enumerable.Range(0, configuration.Members.Length)
            .Where(configuration.All.Contains)
            .Select(slot => SlotAsync(configuration, slot, cancellationToken)));
        return new ServiceStatus
        {
            ClusterId = configuration.ClusterId,
            Epoch = configuration.Epoch,
            PrepareQuorum = configuration.PrepareQuorum,
            AcceptQuorum = configuration.AcceptQuorum,
            Silos =
            [
                .. membership.CurrentSnapshot.Members.Values
                    .Where(member => member.Status != SiloStatus.Dead)
                    .OrderBy(member => member.Name, StringComparer.Ordinal)
                    .Select(member => new SiloStatusInfo(
                        member.SiloAddress.ToString(),
                        member.Name,
                        member.Status.ToString(),
                        map.FindSlot(member.SiloAddress))),
            ],
            Slots = slots,
        };
    }

    private async Task<SlotStatusInfo> SlotAsync(
        Configuration configuration, int slot, CancellationToken cancellationToken)
    {
        var described = await Task.WhenAll(Enumerable.Range(0, options.Value.Shards).Select(
            shard => DescribeAsync(registers.FindAcceptor(configuration, slot, shard), cancellationToken)));
        var store = described.FirstOrDefault(one => one.Description is not null).Description;
        return new SlotStatusInfo(
            slot,
            store is null ? described[0].Problem : store.Problem,
            store?.Epoch,
            store?.Floor,
            store?.VersionFloor,
            store?.RowsEstimate,
            [.. described.Select((one, shard) => Locate(slot, shard, one.Description))])
        {
            Store = store?.Store,
        };
    }

    private AcceptorStatusInfo Locate(int slot, int shard, AcceptorDescription? description)
    {
        var place = map.Place(new AcceptorAddress(slot, shard));
        var silo = description?.Silo ?? place?.ToString();
        var home = map.Silos().Any(one => one.Slot == slot && one.Address.ToString() == silo);
        return new AcceptorStatusInfo(shard, silo, description is not null, home);
    }

    private static async Task<(AcceptorDescription? Description, string? Problem)> DescribeAsync(
        AcceptorGrainProxy acceptor, CancellationToken cancellationToken)
    {
        try
        {
            return (await acceptor.DescribeAsync(cancellationToken), null);
        }
        catch (AcceptorUnavailableException failure)
        {
            return (null, failure.Message);
        }
    }
}
