using System.Runtime.CompilerServices;
using CasPaxos.Logs;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Shows queues and manages dead letters through their logs alone. So it works without the application's types, and
/// while its silos are down. The console and the command line compile the files of this folder too.
/// </summary>
internal sealed class StreamCatalog(LogClient logs)
{
    private static readonly ParallelOptions Parallelism = new() { MaxDegreeOfParallelism = 16 };

    public StuckCatalog Stuck => new(logs);

    /// <summary>Lists the queues of a provider, or with null those of all providers.</summary>
    public async IAsyncEnumerable<StoredQueue> ListQueuesAsync(
        ProviderName? provider, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var log in logs.ListAsync(provider?.QueuePrefix ?? ProviderName.AllQueues, cancellationToken))
        {
            if (QueueName.FromLog(log.Name) is { } name)
            {
                yield return new StoredQueue(name, log);
            }
        }
    }

    /// <summary>Lists the dead letters of a provider, or with null those of all providers.</summary>
    public IAsyncEnumerable<StoredLetter> ListLettersAsync(
        ProviderName? provider, CancellationToken cancellationToken) =>
        ListLettersAsync(provider?.LetterPrefix ?? ProviderName.AllLetters, cancellationToken);

    public async IAsyncEnumerable<StoredLetter> ListLettersAsync(
        string prefix, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var log in logs.ListAsync(prefix, cancellationToken))
        {
            // A letter without its entry is still being written. Until then, its event remains in the queue.
            if (log.Next > 0 && LetterName.FromLog(log.Name) is { } name)
            {
                yield return new StoredLetter(name, log);
            }
        }
    }

    /// <summary>Returns the entry of a dead letter; null if it does not exist.</summary>
    public async Task<ReadOnlyMemory<byte>?> ReadAsync(LetterName letter, CancellationToken cancellationToken) =>
        (await logs.GetLog(letter.Log).ReadPageAsync(0, cancellationToken: cancellationToken)).Entries is [var entry]
            ? entry.Data
            : (ReadOnlyMemory<byte>?)null;

    /// <summary>Marks dead letters, so that their queues publish them again. Returns how many exist.</summary>
    public Task<int> ResendAsync(IReadOnlyList<LetterName> letters, CancellationToken cancellationToken) =>
        ChangeAsync(letters, log => MarkAsync(log, StoredLetter.ResendKey, cancellationToken), cancellationToken);

    /// <summary>The same for one letter, on the caller's scheduler.</summary>
    public async Task ResendOneAsync(LetterName letter, CancellationToken cancellationToken)
    {
        await MarkAsync(logs.GetLog(letter.Log), StoredLetter.ResendKey, cancellationToken);
        await MarkAsync(logs.GetLog(letter.Queue.Log), StoredQueue.RequestKey, cancellationToken);
    }

    /// <summary>Deletes dead letters. Returns how many existed.</summary>
    public Task<int> DiscardAsync(IReadOnlyList<LetterName> letters, CancellationToken cancellationToken) =>
        ChangeAsync(letters, log => log.DeleteAsync(cancellationToken: cancellationToken), cancellationToken);

    private async Task<int> ChangeAsync(
        IReadOnlyList<LetterName> letters, Func<Log, Task<bool>> change, CancellationToken cancellationToken)
    {
        var found = 0;
        await Parallel.ForEachAsync(letters, Parallelism, async (letter, _) =>
        {
            if (await change(logs.GetLog(letter.Log)))
            {
                Interlocked.Increment(ref found);
            }
        });

        // Only now, or a queue could look before its letters are marked.
        foreach (var queue in found == 0 ? [] : letters.Select(static letter => letter.Queue).Distinct())
        {
            await MarkAsync(logs.GetLog(queue.Log), StoredQueue.RequestKey, cancellationToken);
        }

        return found;
    }

    /// <summary>Gives a key of the metadata a new random value. False if the log does not exist.</summary>
    private static async Task<bool> MarkAsync(Log log, string key, CancellationToken cancellationToken)
    {
        var (state, applied) = (await log.GetStateAsync(cancellationToken: cancellationToken), false);
        while (!applied && state is { Metadata: var known, MetadataETag: var expected })
        {
            var metadata = new Dictionary<string, string>(known) { [key] = $"{Guid.NewGuid():N}" };
            (state, applied) = await log.SetMetadataAsync(metadata, expected, cancellationToken);
        }

        return applied;
    }
}
