using CasPaxos.Orleans;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>Makes the silos deactivate grains, and waits for those that the stored membership has.</summary>
internal sealed class Deactivation(RegisterClient registers)
{
    public Task<DeactivatedSilos> RunAsync(GrainOwner owner, bool isWholeType, CancellationToken stop) =>
        UndoNotices.AskAsync(
            registers,
            new UndoNotice(Guid.NewGuid(), owner.Service, owner.Type, isWholeType ? null : owner.Key, Done: []),
            () => ListRunningAsync(owner.Service, stop),
            stop);

    /// <summary>A silo that is shutting down answers no more, but its grains may write until it is dead.</summary>
    private async Task<List<string>> ListRunningAsync(string service, CancellationToken stop) => await registers
        .ListAllAsync(
            new ListQuery($"{ReservedKeys.Membership}{Uri.EscapeDataString(service)}/") { WithValues = true },
            stop)
        .Where(static one => MembershipKeys.IsTable(one.Key))
        .SelectMany(static one => MembershipRecord.Decode(one.Key, new Snapshot(one.ETag, one.Value)).Rows)
        .Where(static row => row.Status is SiloStatus.Active or SiloStatus.ShuttingDown or SiloStatus.Stopping)
        .Select(static row => row.Silo).ToListAsync(stop);
}
