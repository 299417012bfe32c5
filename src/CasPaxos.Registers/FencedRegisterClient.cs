namespace CasPaxos.Registers;

/// <summary>Adds a fencing token to every change.</summary>
internal sealed class FencedRegisterClient(IRegisterClient client, FencingToken token)
    : DelegatingRegisterClient(client)
{
    public override Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
        Inner.ExecuteAsync(key, operation with { Token = operation.Token ?? token }, timeout, cancellationToken);
}
