using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Moving;

/// <summary>
/// Lets no operation through before the silo is admitted. Grains can be placed on a silo before its start is complete,
/// and in a wrong phase they would take states that are still in the source for absent.
/// </summary>
internal sealed class AdmittedRegisters(IRegisterClient registers, MoveGate gate)
    : DelegatingRegisterClient(registers), IGatedRegisters
{
    public IRegisterClient Ungated => Inner;

    public override Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
        gate.IsAdmitted
            ? Inner.ExecuteAsync(key, operation, timeout, cancellationToken)
            : AdmitAndExecuteAsync(key, operation, timeout, cancellationToken);

    public override async Task<Outcome> ReadPossiblyStaleAsync(
        RegisterKey key, CancellationToken cancellationToken = default) =>
        await AdmitAsync(cancellationToken) ?? await Inner.ReadPossiblyStaleAsync(key, cancellationToken);

    public override async Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default)
    {
        await gate.AdmitAsync(cancellationToken);
        return await Inner.ListAsync(query, cancellationToken);
    }

    private async Task<Outcome> AdmitAndExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken) =>
        await AdmitAsync(cancellationToken) ?? await Inner.ExecuteAsync(key, operation, timeout, cancellationToken);

    private async Task<Outcome?> AdmitAsync(CancellationToken cancellationToken)
    {
        try
        {
            await gate.AdmitAsync(cancellationToken);
            return null;
        }
        catch (Exception failure) when (Outages.IsOutage(failure))
        {
            return new Outcome.Unavailable(failure.Message);
        }
    }
}
