using CasPaxos.Registers.Roots;

namespace CasPaxos.Registers;

/// <summary>Adds a fencing token to every change.</summary>
internal sealed class FencedRegisterClient(IRegisterClient client, FencingToken token) : IRegisterClient, IHasParts
{
    public PartStore? Parts => PartStore.Find(client);

    public TimeProvider Time => client.Time;

    public Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
        client.ExecuteAsync(key, operation with { Token = operation.Token ?? token }, timeout, cancellationToken);

    public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
        client.ReadPossiblyStaleAsync(key, cancellationToken);

    public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default) =>
        client.ListAsync(query, cancellationToken);

    public Exception ToException(RegisterKey key, Outcome outcome) => client.ToException(key, outcome);
}
