using CasPaxos.Coordination;
using CasPaxos.Coordination.Sessions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.LeaseProviders;

namespace CasPaxos.Orleans.Coordinating;

/// <summary>
/// Leases for Orleans' queue balancers. Clusters with the same service id compete for the same leases.
/// </summary>
internal sealed class RegisterLeaseProvider(
    [FromKeyedServices(CoordinationKeys.Reserved)] Coordinator coordinator,
    IOptions<CasPaxosOptions> options,
    IOptions<ClusterOptions> cluster) : ILeaseProvider
{
    public Task<AcquireLeaseResult[]> Acquire(string category, LeaseRequest[] leaseRequests) => Task.WhenAll(
        leaseRequests.Select(one => AnswerAsync(one, ResponseCode.LeaseNotAvailable, async () =>
        {
            var terms = SessionRecord.Of(options.Value.Coordination.Owner, one.Duration);
            var name = NameOf(category, one.ResourceKey);
            return (await coordinator.Leases.TryAcquireAsync(name, terms, new(), TimeSpan.Zero, default))?.Id;
        })));

    public Task<AcquireLeaseResult[]> Renew(string category, AcquiredLease[] aquiredLeases) => Task.WhenAll(
        from one in aquiredLeases
        let name = NameOf(category, one.ResourceKey)
        select AnswerAsync(new(one.ResourceKey, one.Duration), ResponseCode.InvalidToken, async () =>
            one.Token is [_, ..] id && await coordinator.Leases.RenewAsync(name, id, default) ? id : null));

    public Task Release(string category, AcquiredLease[] aquiredLeases) => Task.WhenAll(aquiredLeases
        .Where(static one => !string.IsNullOrEmpty(one.Token))
        .Select(one => coordinator.Leases.ReleaseAsync(NameOf(category, one.ResourceKey), one.Token!, default)));

    private static async Task<AcquireLeaseResult> AnswerAsync(
        LeaseRequest request, ResponseCode refusal, Func<Task<string?>> tryAsync)
    {
        var (sentAt, none) = (DateTime.UtcNow, new AcquiredLease(request.ResourceKey));
        try
        {
            return await tryAsync() is { } id
                ? new(new AcquiredLease(request.ResourceKey, request.Duration, id, sentAt), ResponseCode.OK, null)
                : new(none, refusal, new OrleansException($"Lease '{request.ResourceKey}' was refused: {refusal}."));
        }
        catch (RegisterGrainException failure)
        {
            return new(none, ResponseCode.TransientFailure, failure);
        }
    }

    private string NameOf(string category, string resource) => CoordinationKeys.Fit(
        $"{CoordinationKeys.Reserved}leases/",
        string.Join('/', new[] { cluster.Value.ServiceId, category, resource }.Select(Uri.EscapeDataString)));
}
