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

    private async Task<List<string>> ListRunningAsync(string service, CancellationToken stop)
    {
        var query = new ListQuery($"{ReservedKeys.Membership}{Uri.EscapeDataString(service)}/") { WithValues = true };
        return RunningSilos.In(
            await registers.ListAllAsync(query, stop).ToListAsync(stop), registers.Time.GetUtcNow().UtcDateTime);
    }
}
