using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Clocks;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Placement;
using CasPaxos.Registers.Maintenance;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Service;

/// <summary>Reports the silos, slots and acceptors, as this silo sees them.</summary>
internal sealed class ServiceReporter(
    SiloRegisters registers,
    SiloVersions versions,
    AcceptorMap map,
    IOptions<CasPaxosOptions> options,
    ClockWatch clocks,
    ClusterJobs jobs,
    ILocalSiloDetails self,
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
                : Detached.Run(() => ClusterSurvey.TakeAsync(registers.Client, CancellationToken.None));
            return _survey.WaitAsync(cancellationToken);
        }
    }

    /// <summary>Returns the status with the background jobs of all silos.</summary>
    public async Task<ServiceStatus> StatusAsync(CancellationToken cancellationToken)
    {
        var asking = jobs.ReadAsync(cancellationToken);
        var timeout = options.Value.AcceptorTimeout;
        var status = await StatusAsync(
            timeout > HealthLooks.SlotPatience ? timeout : HealthLooks.SlotPatience, cancellationToken);
        var found = await asking;
        return status with
        {
            Silos = [.. status.Silos.Select(silo => silo with { Jobs = found.GetValueOrDefault(silo.Address!) })],
        };
    }

    /// <summary>Returns the status, in which a slot that has not answered within a time does not serve.</summary>
    public async Task<ServiceStatus> StatusAsync(TimeSpan patience, CancellationToken cancellationToken)
    {
        var configuration = registers.Configuration;
        var status = await SlotLooks.AskAsync(
            configuration, slot => SlotAsync(configuration, slot, patience, cancellationToken));
        registers.Host.LatestLook = new(configuration, status);
        return status with
        {
            SilosKnowWeights = true,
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
                        ClockOffset = member.SiloAddress.Equals(self.SiloAddress) ? TimeSpan.Zero
                            : clocks.Offsets.TryGetValue(member.SiloAddress, out var offset) ? offset
                            : null,
                    }),
            ],
        };
    }

    private async Task<SlotStatusInfo> SlotAsync(
        Configuration configuration, int slot, TimeSpan patience, CancellationToken cancellationToken)
    {
        var stripes = await Task.WhenAll(Enumerable.Range(0, registers.Stripes).Select(stripe => SlotLooks.WithinAsync(
            slot,
            async stop =>
                (await registers.FindAcceptor(configuration, slot, stripe).DescribeAsync(stop)).ToStatus(slot, stripe),
            patience,
            cancellationToken)));
        var silos = stripes.Select(static one => one.Acceptors is [var answered] ? answered.Silo : null);
        return (Array.Find(stripes, static one => one.Acceptors.Count > 0) ?? stripes[0]) with
        {
            Acceptors = [.. silos.Select((silo, stripe) => Locate(slot, stripe, silo))],
            Warning = stripes.Select(static one => one.Warning).OfType<string>().FirstOrDefault(),
        };
    }

    /// <summary>Describes an acceptor grain by the silo that has answered for it, or else by its placement.</summary>
    private AcceptorStatusInfo Locate(int slot, int stripe, string? answered)
    {
        var silo = answered ?? map.Place(new AcceptorAddress(slot, stripe))?.ToString();
        var home = map.Silos().Any(one => one.Slot == slot && one.Address.ToString() == silo);
        return new AcceptorStatusInfo(stripe, silo, answered is not null, home);
    }
}
