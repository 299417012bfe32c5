using CasPaxos.Orleans.Clocks;

namespace CasPaxos.Orleans.Service;

/// <summary>Reads the clocks of the other silos that have the register service.</summary>
internal sealed class PeerClocks(
    StoreProbes probes, SiloVersions versions, IClusterMembershipService membership, ILocalSiloDetails self)
    : IPeerClocks
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    public IReadOnlyList<SiloAddress> Silos =>
    [
        .. membership.CurrentSnapshot.Members.Values
            .Where(member => member.Status == SiloStatus.Active && !member.SiloAddress.Equals(self.SiloAddress))
            .Select(static member => member.SiloAddress).Where(versions.HasService).Order(),
    ];

    public async Task<DateTimeOffset?> ReadAsync(SiloAddress silo, CancellationToken cancellationToken)
    {
        // Whatever fails, Orleans reports a silo that does not answer.
        var call = probes.TimeAsync(silo);
        await ((Task)call).WaitAsync(Patience, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        OperationSender.Forget(call);
        return call.IsCompletedSuccessfully ? await call : null;
    }
}
