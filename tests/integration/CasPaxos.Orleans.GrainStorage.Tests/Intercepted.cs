using CasPaxos.Changes;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>A client whose compare-and-swaps a test can disturb.</summary>
internal sealed class Intercepted(RegisterClient client) : IRegisterClient, IHasParts
{
    /// <summary>Replaces the sending of each compare-and-swap. Null as its result loses the answer.</summary>
    public Func<Func<Task<Outcome>>, Task<Outcome?>>? Commit { get; set; }

    /// <summary>The same for each creation.</summary>
    public Func<Func<Task<Outcome>>, Task<Outcome?>>? Create { get; set; }

    public PartStore? Parts { get; init; } = client.Parts;

    public TimeProvider Time => client.Time;

    public async Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        var (replacement, since) = operation.Change switch
        {
            Change.CompareAndSwap swap => (Commit, swap.Expected),
            Change.Create => (Create, ETag.Absent),
            _ => default,
        };
        return replacement is null
            ? await SendAsync()
            : await replacement(SendAsync) ?? new Outcome.Unknown(operation.Id, since, "lost");

        Task<Outcome> SendAsync() => client.ExecuteAsync(key, operation, timeout, cancellationToken);
    }

    public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
        client.ReadPossiblyStaleAsync(key, cancellationToken);

    public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default) =>
        client.ListAsync(query, cancellationToken);

    public Exception ToException(RegisterKey key, Outcome outcome) => client.ToException(key, outcome);
}
