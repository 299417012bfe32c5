using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>Makes the silos deactivate grains, and waits for them.</summary>
/// <param name="registers">The cluster.</param>
/// <param name="listSilos">Returns the running silos; null to take them from the stored membership.</param>
internal sealed class Deactivation(RegisterClient registers, Func<List<string>>? listSilos = null)
{
    public Task<DeactivatedSilos> RunAsync(SelectedGrain grain, CancellationToken stop) => UndoNotices.AskAsync(
        registers,
        new UndoNotice(Guid.NewGuid(), grain.Service, $"{grain.Type}", grain.Key?.ToString(), Done: []),
        async () => listSilos?.Invoke() ?? await ListRunningAsync(grain.Service, stop),
        stop);

    private async Task<List<string>> ListRunningAsync(string service, CancellationToken stop)
    {
        var query = new ListQuery($"{ReservedKeys.Membership}{Uri.EscapeDataString(service)}/") { WithValues = true };
        return RunningSilos.In(
            await registers.ListAllAsync(query, stop).ToListAsync(stop), registers.Time.GetUtcNow().UtcDateTime);
    }
}
