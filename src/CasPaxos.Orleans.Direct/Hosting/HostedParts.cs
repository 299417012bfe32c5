using CasPaxos.Registers;
using CasPaxos.Registers.Proposers;
using CasPaxos.Registers.Roots;

namespace CasPaxos.Orleans.Direct;

/// <summary>The registers of the parts of a host. Its exceptions can be sent between silos, and to clients.</summary>
/// <param name="registers">The ordinary registers.</param>
/// <param name="patience">Their timeout.</param>
/// <param name="tryOpenAsync">Returns why the host is not open; null if it is.</param>
internal sealed class HostedParts(
    HostedRegisters registers, TimeSpan patience, Func<CancellationToken, Task<string?>> tryOpenAsync) : IRegisterClient
{
    public TimeProvider Time => registers.Time;

    private TimeLimit DefaultLimit => patience == Deadline.SilenceMax ? TimeLimit.WhileQuorumAnswers : patience;

    public static PartStore StoreOf(
        HostedRegisters registers,
        RegisterHost host,
        RegisterHostOptions options,
        Func<TimeSpan, CancellationToken, Task<string?>> tryOpenAsync)
    {
        var timeout = options.Limits.Timeout;
        var parts = new HostedParts(
            registers, timeout, stop => host.IsOpen ? Task.FromResult<string?>(null) : tryOpenAsync(timeout, stop));
        return new PartStore(registers, parts)
        {
            // The collector has to list the parts (rule 34).
            Gate = _ => new(
                host.Needs.Obstacle is { } obstacle ? $"Logs and large values need listings. {obstacle}" : null),
            IsRefusalLasting = () => host.Needs.Obstacle is not null,
            Packs = options.Compresses,
            ValueBytesMax = options.LargeBytesMax,
            InlineBytesMax = () => options.Catalog().PayloadBytesMax,
        };
    }

    /// <summary>The default timeout counts only the silence of the quorum, as that of a provider does.</summary>
    public async Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
        await tryOpenAsync(cancellationToken) is { } problem
            ? new Outcome.Unavailable(problem)
            : await registers.Client.Parts.Registers.ExecuteAsync(
                key,
                operation,
                timeout ?? DefaultLimit.TimeoutFor(registers),
                cancellationToken);

    public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
        this.GetAsync(key, cancellationToken);

    public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default) =>
        registers.ListAsync(query with { OfParts = true }, cancellationToken);

    public Exception ToException(RegisterKey key, Outcome outcome) => registers.ToException(key, outcome);
}
