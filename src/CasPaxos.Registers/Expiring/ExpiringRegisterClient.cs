namespace CasPaxos.Registers;

/// <summary>Adds a time to live to every write.</summary>
internal sealed class ExpiringRegisterClient(IRegisterClient client, TimeSpan time) : DelegatingRegisterClient(client)
{
    public override Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
        Inner.ExecuteAsync(
            key, operation with { TimeToLive = operation.TimeToLive ?? time }, timeout, cancellationToken);
}
