using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Placement;
using CasPaxos.Orleans.Service;
using CasPaxos.Restarts;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans;

/// <summary>
/// Finds out whether this node and another silo reach each other's stores. The question travels on Orleans'
/// connections, which need no names, so it also arrives while the name of this node leads nowhere.
/// </summary>
internal sealed class PeerContacts(IServiceProvider services, RegisterHost host)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly IClusterMembershipService _membership = services.GetRequiredService<IClusterMembershipService>();
    private readonly IClusterManifestProvider _manifests = services.GetRequiredService<IClusterManifestProvider>();
    private readonly SiloAddress _self = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
    private readonly SiloVersions _versions = services.GetRequiredService<SiloVersions>();
    private readonly StoreProbes _probes = services.GetRequiredService<StoreProbes>();
    private readonly AcceptorMap _map = services.GetRequiredService<AcceptorMap>();

    /// <summary>The other active silos that may use registers; null while this silo is not active.</summary>
    public List<SiloAddress>? FindLive() =>
        _membership.CurrentSnapshot is var snapshot && snapshot.GetSiloStatus(_self) == SiloStatus.Active
            ? snapshot.Members.Values.Where(static member => member.Status == SiloStatus.Active)
                .Select(static member => member.SiloAddress)
                .Where(silo => !silo.Equals(_self))
                .Where(silo => !_manifests.Current.Silos.ContainsKey(silo) || _versions.HasService(silo)).ToList()
            : null;

    /// <returns>The contact, and why it is not made. That text may name hosts.</returns>
    public async Task<(Contact Contact, string? Problem)> AskAsync(SiloAddress peer, int own, CancellationToken stop)
    {
        if (!_versions.HasService(peer))
        {
            return (Contact.Unknown, $"Silo {peer} has not described itself yet.");
        }

        var view = host.View;
        var call = _probes.ReachAsync(peer, own, view.Configuration.Incarnations[own]);
        await ((Task)call).WaitAsync(Patience, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        OperationSender.Forget(call);
        if (!call.IsCompletedSuccessfully)
        {
            return (Contact.Unknown, $"Silo {peer} does not answer.");
        }

        if (await call is { } complaint)
        {
            return (Contact.Missed, complaint);
        }

        if (_map.FindSlot(peer) is not { } slot || !view.Nodes.Contains(slot) || view.Slots[slot] is not { } store)
        {
            return (Contact.Made, null);
        }

        // A store that sends its figures is reached, even if it does not serve.
        var status = await SlotLooks.WithinAsync(
            slot, async limit => SlotStatusInfo.Of(slot, await store.StatusAsync(limit)), Patience, stop);
        return status.Serves || status.Store is not null
            ? (Contact.Made, null)
            : (Contact.Unknown, $"This node cannot use the store of silo {peer}. {status.Problem}");
    }
}
