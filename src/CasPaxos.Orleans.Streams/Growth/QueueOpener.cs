using CasPaxos.Logs;

namespace CasPaxos.Orleans.Streaming;

/// <summary>A queue that is ready for appends, and the numbers of queues that its provider has had.</summary>
internal sealed record OpenedQueue(LogWriter Writer, StoredQueue Queue, int[] Counts);

/// <summary>
/// Takes over the log of a queue, and splits it if the provider has grown. Each step is one change of one log, and may
/// be repeated, so the next silo finishes what a killed one has begun.
/// </summary>
/// <param name="host">The provider.</param>
/// <param name="wake">Activates another queue.</param>
internal sealed class QueueOpener(StreamHost host, Func<QueueName, Task> wake)
{
    private static readonly TimeSpan ParentPause = TimeSpan.FromMilliseconds(200);

    private readonly QueueFamily _family = new(host.Logs);

    public async Task<OpenedQueue> OpenAsync(QueueName name, CancellationToken cancellationToken)
    {
        var store = new QueueCounts(host.Logs, name.Provider);
        var counts = await store.ReadAsync(cancellationToken);
        if (counts.Length == 0)
        {
            // The first queue decides the number, also if silos with different settings start together.
            await CreateAsync(name with { Number = 0 }, host.Options.Queues, cancellationToken);
            counts = await store.ReadAsync(cancellationToken);
        }

        await PrepareAsync(name, counts, cancellationToken);
        while (true)
        {
            // A queue is split only for a growth that was read before the takeover, and takes entries only if none has
            // come since. So a split finds all writers that do not know of it fenced.
            var writer = await host.Logs.GetLog(name.Log).TakeOverAsync(create: false, cancellationToken);
            var queue = Check(name, writer.State, counts);
            queue = queue with { Log = await host.Histories.ConfirmAsync(name, writer, cancellationToken) };
            foreach (var queues in counts.Where(queues => queues > queue.Queues).ToList())
            {
                queue = await SplitAsync(queue, queues, cancellationToken);
            }

            var later = await store.ReadLaterAsync(counts, cancellationToken);
            if (later.Length == counts.Length)
            {
                return new OpenedQueue(writer, queue, counts);
            }

            counts = later;
        }
    }

    private static OrleansException Changed(QueueName queue) =>
        new($"The {queue} is unavailable: its log has changed while it was opened.");

    private static StoredQueue Check(QueueName name, LogState? state, int[] counts)
    {
        var queue = new StoredQueue(name, state ?? throw Changed(name));
        var expected = counts.SkipWhile(queues => queues <= name.Number).Take(queue.Counts.Length);
        return queue.Counts.SequenceEqual(expected) ? queue : throw new OrleansException(
            $"The {name} is unavailable: its log is one of {queue.Queues} queues, but the provider has had " +
            $"{string.Join(", then ", counts)}. Import all logs of the provider from the same backup.");
    }

    private async Task CreateAsync(QueueName queue, int queues, CancellationToken cancellationToken) =>
        await host.Logs.GetLog(queue.Log).CreateAsync(
            new Dictionary<string, string> { [StoredQueue.QueuesKey] = StoredQueue.Text(queues) }, cancellationToken);

    /// <summary>Waits until all forebears of a queue are split, and each continues the history of the last.</summary>
    private async Task PrepareAsync(QueueName name, int[] counts, CancellationToken cancellationToken)
    {
        if (counts.Length == 0 || name.Number >= counts[^1])
        {
            throw new OrleansException($"There is no {name}, because that has {counts.LastOrDefault()} queues.");
        }

        if (name.Number < counts[0] && await _family.FindAsync(name, cancellationToken) is null)
        {
            await CreateAsync(name, counts[0], cancellationToken);
        }

        foreach (var (before, after) in counts.Zip(counts.Skip(1)))
        {
            var parent = name with { Number = name.Number % before };
            var heir = name with { Number = name.Number % after };
            while (parent != heir && !await TryInheritAsync(heir, parent, SplitOf, cancellationToken))
            {
                await wake(parent).WaitAsync(cancellationToken);
                await Task.Delay(ParentPause, host.Time, cancellationToken);
            }

            QueueSplit? SplitOf(StoredQueue found) => Array.Find(found.Splits, split => split.Queues == after);
        }
    }

    /// <summary>The heirs come first, because they need the progress from before the split.</summary>
    private async Task<StoredQueue> SplitAsync(StoredQueue queue, int queues, CancellationToken cancellationToken)
    {
        var split = SplitRules.Plan(queue, queues);
        foreach (var heir in SplitRules.HeirsOf(queue.Name, queue.Queues, queues))
        {
            if (!await TryInheritAsync(heir, queue.Name, IfUnchanged, cancellationToken))
            {
                throw Changed(queue.Name);
            }
        }

        var (state, applied) = await host.Logs.GetLog(queue.Name.Log)
            .SetMetadataAsync(SplitRules.Seal(queue, split), queue.Log.MetadataETag, cancellationToken);
        return applied && state!.Next == queue.Log.Next ? queue with { Log = state } : throw Changed(queue.Name);

        QueueSplit? IfUnchanged(StoredQueue found) => found.Log.MetadataETag == queue.Log.MetadataETag ? split : null;
    }

    /// <summary>Gives an heir the origin of a split, unless it has that. False if the parent has no split.</summary>
    private async Task<bool> TryInheritAsync(
        QueueName name, QueueName from, Func<StoredQueue, QueueSplit?> splitOf, CancellationToken cancellationToken)
    {
        var log = host.Logs.GetLog(name.Log);
        while (true)
        {
            // In this order, a silo that was paused cannot replace a newer origin by an older one.
            var heir = await _family.FindAsync(name, cancellationToken);
            if (await _family.FindAsync(from, cancellationToken) is not { } parent || splitOf(parent) is not { } split)
            {
                return false;
            }

            if (heir?.Origin?.Split == split.Id)
            {
                return true;
            }

            var needed = heir is null ? default : await _family.FindNeededAsync(heir, cancellationToken);
            var metadata = SplitRules.Inherit(parent, split, heir, needed, host.Time.GetUtcNow());
            if (heir is null
                ? (await log.CreateAsync(metadata, cancellationToken)).Created
                : (await log.SetMetadataAsync(metadata, heir.Log.MetadataETag, cancellationToken)).Applied)
            {
                return true;
            }
        }
    }
}
