using CasPaxos.Registers;
using CasPaxos.Registers.Roots;

namespace CasPaxos.Orleans.Direct.Moving;

/// <summary>
/// Lets no operation through before the silo is admitted. Grains can be placed on a silo before its start is complete,
/// and in a wrong phase they would take states that are still in the source for absent.
/// </summary>
internal sealed class AdmittedRegisters(IRegisterClient registers, MoveGate gate) : IPatientRegisters, IHasParts
{
    public TimeProvider Time => registers.Time;

    public bool CanWait => registers is IPatientRegisters { CanWait: true };

    public PartStore? Parts => PartStore.Find(registers);

    public Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
        gate.IsAdmitted
            ? registers.ExecuteAsync(key, operation, timeout, cancellationToken)
            : AdmitAndExecuteAsync(key, operation, timeout, cancellationToken);

    public async Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
        await AdmitAsync(cancellationToken) ?? await registers.ReadPossiblyStaleAsync(key, cancellationToken);

    public async Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default)
    {
        await gate.AdmitAsync(cancellationToken);
        return await registers.ListAsync(query, cancellationToken);
    }

    public Exception ToException(RegisterKey key, Outcome outcome) => registers.ToException(key, outcome);

    private async Task<Outcome> AdmitAndExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken) =>
        await AdmitAsync(cancellationToken) ?? await registers.ExecuteAsync(key, operation, timeout, cancellationToken);

    private async Task<Outcome?> AdmitAsync(CancellationToken cancellationToken)
    {
        try
        {
            await gate.AdmitAsync(cancellationToken);
            return null;
        }
        catch (Exception failure) when (MoveGate.IsOutage(failure))
        {
            return new Outcome.Unavailable(failure.Message);
        }
    }
}
