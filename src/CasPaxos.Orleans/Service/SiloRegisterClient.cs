using CasPaxos.Coordination;
using CasPaxos.Coordination.Watches;
using CasPaxos.Orleans.Coordinating;
using CasPaxos.Orleans.Slots;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Service;

/// <summary>
/// Gives the grains of this silo direct access to the silo's proposers, without a grain call. While the silo is
/// starting, registers are unavailable: a grain directory may use them before the slots are open.
/// </summary>
internal sealed class SiloRegisterClient(SiloRegisters registers, SiloSlots stores) : IRegisterClient, IWatchable
{
    private const string NotOpen = "This silo is starting and has not opened its slots yet.";

    public TimeProvider Time => TimeProvider.System;

    public Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
        stores.IsOpen
            ? registers.FindRefusal(operation)
                ?? registers.Client.ExecuteAsync(key, operation, timeout, cancellationToken)
            : Task.FromResult<Outcome>(new Outcome.Unavailable(NotOpen));

    public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
        stores.IsOpen
            ? registers.Client.ReadPossiblyStaleAsync(key, cancellationToken)
            : Task.FromResult<Outcome>(new Outcome.Unavailable(NotOpen));

    public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default) =>
        stores.IsOpen
            ? registers.ListAsync(query, cancellationToken)
            : throw GrainOutcomes.CannotList(NotOpen);

    public Exception ToException(RegisterKey key, Outcome outcome) => GrainOutcomes.ToException(key, outcome);

    public WatchSource CreateSource(ProcessContext process) => new SiloWatchSource(process, registers, stores);
}
