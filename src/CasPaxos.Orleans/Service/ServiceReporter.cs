using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Placement;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Service;

/// <summary>Reports the silos, slots and acceptors, as this silo sees them.</summary>
internal sealed class ServiceReporter(
    SiloRegisters registers,
    SiloVersions versions,
    AcceptorMap map,
    IOptions<CasPaxosOptions> options,
    IClusterMembershipService membership)
{
    private readonly Lock _gate = new();
    private Task<ClusterSurvey>? _survey;

    /// <summary>Takes a survey. Concurrent callers share it, because it may read all registers.</summary>
    /// <exception cref="Registers.RegisterException">Too few slots answer.</exception>
    public Task<ClusterSurvey> SurveyAsync(CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            _survey = _survey is { IsCompleted: false }
                ? _survey
                : Task.Run(() => ClusterSurvey.TakeAsync(registers.Client, CancellationToken.None));
            return _survey.WaitAsync(cancellationToken);
        }
    }

    public Task<ServiceStatus> StatusAsync(CancellationToken cancellationToken) => StatusAsync(
        options.Value.AcceptorTimeout > HealthLooks.SlotPatience
            ? options.Value.AcceptorTimeout
            : HealthLooks.SlotPatience,
        cancellationToken);

    /// <summary>Returns the status, in which a slot that has not answered within a time does not serve.</summary>
    public async Task<ServiceStatus> StatusAsync(TimeSpan patience, CancellationToken cancellationToken)
    {
        var configuration = registers.Configuration;
        var slots = await Task.WhenAll(Enumerable.Range(0, configuration.Members.Length)
            .Where(configuration.All.Contains)
            .Select(slot => SlotAsync(configuration, slot, patience, cancellationToken)));
        return new ServiceStatus
        {
            ClusterId = configuration.ClusterId,
            Epoch = configuration.Epoch,
            PrepareQuorum = configuration.PrepareQuorum,
            AcceptQuorum = configuration.AcceptQuorum,
            IsChanging = configuration.IsJoint,
            Silos =
            [
                .. membership.CurrentSnapshot.Members.Values
                    .Where(member => member.Status != SiloStatus.Dead)
                    .OrderBy(member => member.Name, StringComparer.Ordinal)
                    .Select(member => new SiloStatusInfo(
                        member.SiloAddress.ToString(),
                        member.Name,
                        member.Status.ToString(),
                        map.FindSlot(member.SiloAddress))
                    {
                        Version = versions.Find(member.SiloAddress),
                    }),
            ],
            Slots = slots,
        };
    }

    private async Task<SlotStatusInfo> SlotAsync(
        Configuration configuration, int slot, TimeSpan patience, CancellationToken cancellationToken)
    {
        var described = await Task.WhenAll(Enumerable.Range(0, options.Value.Shards).Select(
            shard => DescribeAsync(registers.FindAcceptor(configuration, slot, shard), patience, cancellationToken)));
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
            Version = store?.Version,
        };
    }

    private AcceptorStatusInfo Locate(int slot, int shard, AcceptorDescription? description)
    {
        var place = map.Place(new AcceptorAddress(slot, shard));
        var silo = description?.Silo ?? place?.ToString();
        var home = map.Silos().Any(one => one.Slot == slot && one.Address.ToString() == silo);
        return new AcceptorStatusInfo(shard, silo, description?.Silo is not null, home);
    }

    private static async Task<(AcceptorDescription? Description, string? Problem)> DescribeAsync(
        AcceptorGrainProxy acceptor, TimeSpan patience, CancellationToken cancellationToken)
    {
        try
        {
            var call = acceptor.DescribeAsync(cancellationToken);
            OperationSender.Forget(call);
            return (await call.WaitAsync(patience, CancellationToken.None), null);
        }
        catch (TimeoutException)
        {
            return (null, $"No answer within {patience.TotalSeconds} s.");
        }
        catch (AcceptorUnavailableException failure)
        {
            return (null, failure.Message);
        }
    }
}
