using CasPaxos.Logs;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Stores the numbers of queues that a provider has had, from its first to its current one. Each growth is an empty log
/// that is named after the number before it. So only one silo decides it, and an import, which deletes nothing, does
/// not undo it.
/// </summary>
internal sealed class QueueCounts(LogClient logs, ProviderName provider)
{
    private QueueName First => new(provider, 0);

    /// <summary>Returns none if the provider was never used.</summary>
    public async Task<int[]> ReadAsync(CancellationToken cancellationToken) =>
        await logs.GetLog(First.Log).GetStateAsync(cancellationToken: cancellationToken) is { } state
            ? await ReadLaterAsync(new StoredQueue(First, state).Counts, cancellationToken)
            : [];

    /// <summary>Adds the growths that follow known numbers.</summary>
    public async Task<int[]> ReadLaterAsync(int[] counts, CancellationToken cancellationToken)
    {
        while (await LogAfter(counts[^1]).GetStateAsync(cancellationToken: cancellationToken) is { } growth)
        {
            counts = [.. counts, new StoredQueue(First, growth).Queues];
        }

        return counts;
    }

    /// <summary>Decides a growth. False if another one from this number was decided before.</summary>
    public async Task<bool> RaiseAsync(int before, int after, CancellationToken cancellationToken) =>
        (await LogAfter(before).CreateAsync(StoredQueue.Describe(after, null), cancellationToken)).Created;

    private Log LogAfter(int queues) => logs.GetLog(provider.GrowthLog(queues));
}
