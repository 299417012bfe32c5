using CasPaxos.Logs;

namespace CasPaxos.Orleans.Streaming;

/// <summary>Consecutive entries of a queue, and the place of the first.</summary>
internal sealed record InheritedPage(QueuePoint From, byte[][] Records);

/// <summary>
/// Reads across splits. No entry is copied: an heir reads its older ones from the log of its parent, which keeps them.
/// </summary>
internal sealed class QueueFamily(LogClient logs)
{
    /// <summary>Returns null if the queue has no log.</summary>
    public async Task<StoredQueue?> FindAsync(QueueName queue, CancellationToken cancellationToken) =>
        await logs.GetLog(queue.Log).GetStateAsync(cancellationToken: cancellationToken) is { } state
            ? new StoredQueue(queue, state)
            : null;

    /// <summary>Reads inherited entries from an index, or from the first retained one; null if there is none.</summary>
    /// <exception cref="InvalidOperationException">The parent no longer has the history that was inherited.</exception>
    public async Task<InheritedPage?> ReadInheritedAsync(StoredQueue heir, long from, int countMax)
    {
        if (!heir.KeepsInherited || heir.Origin is not { } origin || from >= origin.Begin.Index)
        {
            return null;
        }

        var parent = await FindAsync(heir.Name with { Number = origin.Parent }, CancellationToken.None);
        if (parent is null || !Array.Exists(parent.Splits, split => split.Id == origin.Split))
        {
            throw new InvalidOperationException($"The log of its parent, queue {origin.Parent}, was replaced.");
        }

        from -= origin.Shift.Index;
        var page = await ReadInheritedAsync(parent, from, countMax)
            ?? await ReadOwnAsync(parent, from, origin.End.Index, countMax);
        return page is null ? null : page with { From = page.From + origin.Shift };
    }

    /// <summary>Returns the oldest place of a queue that it or any later queue has yet to deliver.</summary>
    public async Task<QueuePoint> FindNeededAsync(StoredQueue queue, CancellationToken cancellationToken)
    {
        var (needed, counts) = (queue.Checkpoint, queue.Counts);
        foreach (var (step, split) in queue.Splits.Index().Where(one => queue.KeepsBelow(one.Item.End.Index)))
        {
            foreach (var name in SplitRules.HeirsOf(queue.Name, counts[step], split.Queues))
            {
                // An heir that is missing, or has another origin, will inherit again.
                var place = await FindAsync(name, cancellationToken) is { Origin: { } origin } heir
                    && origin.Split == split.Id
                    ? await FindNeededAsync(heir, cancellationToken) - origin.Shift
                    : split.Delivered;
                needed = place.Index < Math.Min(needed.Index, split.End.Index) ? place : needed;
            }
        }

        return needed;
    }

    private async Task<InheritedPage?> ReadOwnAsync(StoredQueue queue, long from, long end, int countMax)
    {
        from = Math.Max(from, queue.FirstOwn.Index);
        if (from >= end)
        {
            return null;
        }

        var entries = (await logs.GetLog(queue.Name.Log)
            .ReadPageAsync(queue.Log, from, (int)Math.Min(countMax, end - from), QueueLog.PageBytes)).Entries;
        return new(new(from, entries[0].Offset), [.. entries.Select(static entry => entry.Data.ToArray())]);
    }
}
