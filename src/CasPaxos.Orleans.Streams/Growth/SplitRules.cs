namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// The rules by which a provider gets more queues (docs/internals/design.md, Streams). The new number is a multiple of
/// the old one, so each new queue takes its streams from exactly one parent. No I/O, and no clock.
/// </summary>
internal static class SplitRules
{
    public const int QueuesMax = 256;

    /// <summary>Says why a provider cannot have the number of queues of its settings; null if it can.</summary>
    public static string? FindProblem(string provider, int stored, int wanted)
    {
        var allowed = string.Join(", ", Enumerable.Range(1, 3).Select(n => n * stored).Where(n => n <= QueuesMax));
        var facts = $"The stream provider '{provider}' has {stored} queues, but Queues is {wanted}.";
        return wanted < stored
            ? $"{facts} The number cannot fall, because the other queues may hold events. Set it to {stored}. For " +
                "fewer queues, add a provider with another name, and move the application to it."
            : wanted % stored != 0
            ? $"{facts} The number can rise only to a multiple of {stored}, up to {QueuesMax}, because each queue is " +
                $"split evenly. Set it to a number such as {allowed}."
            : null;
    }

    /// <summary>Returns the heir that has taken a stream of a queue; null if the queue still has it.</summary>
    /// <param name="stream">A stream with which the queue has begun.</param>
    /// <param name="queue">The number of the queue.</param>
    /// <param name="splits">The provider's number of queues after each split of this one.</param>
    public static int? FindHeir(StreamId stream, int queue, ReadOnlySpan<int> splits)
    {
        foreach (var queues in splits)
        {
            if (EventRecord.QueueOf(stream, queues) is var owner && owner != queue)
            {
                return owner;
            }
        }

        return null;
    }

    /// <summary>Lists the queues that one gives streams to when the provider grows.</summary>
    public static IEnumerable<QueueName> HeirsOf(QueueName queue, int before, int after) =>
        Enumerable.Range(1, (after / before) - 1).Select(n => queue with { Number = queue.Number + (n * before) });

    /// <summary>Describes the split of a queue that takes no more entries. Each silo comes to the same id.</summary>
    public static QueueSplit Plan(StoredQueue parent, int queues) => new(
        queues,
        FormattableString.Invariant(
            $"{parent.Log.Id:N}.{parent.Log.Next}.{QueueHistories.NumberingOf(parent.Log).Latest}"),
        new(parent.Log.Next, parent.Log.NextOffset),
        parent.Checkpoint);

    /// <summary>Returns the metadata of a parent after its split.</summary>
    public static Dictionary<string, string> Seal(StoredQueue parent, QueueSplit split)
    {
        var metadata = StoredQueue.Describe(parent.FirstQueues, parent.Log.Metadata);
        metadata[StoredQueue.SplitsKey] = string.Join(' ', parent.Splits.Append(split));
        return metadata;
    }

    /// <summary>Returns the metadata with which an heir continues the streams of its parent.</summary>
    /// <param name="parent">The parent, just before the split or at any time after it.</param>
    /// <param name="split">The split.</param>
    /// <param name="heir">Null if it is new. Otherwise it has another origin, because of an import.</param>
    /// <param name="needed">Its oldest undelivered entry. Its own ones from there follow the inherited ones.</param>
    /// <param name="now">The time.</param>
    public static Dictionary<string, string> Inherit(
        StoredQueue parent, QueueSplit split, StoredQueue? heir, QueuePoint needed, DateTimeOffset now)
    {
        var begin = heir?.FirstOwn.Index > needed.Index ? heir.FirstOwn : needed;
        var origin = new QueueOrigin(parent.Name.Number, split.Id, begin, split.End);
        var (shift, delivered) = (origin.Shift.Index, split.Delivered + origin.Shift);

        // After the split, the parent passes the entries of these streams without delivering them.
        var progress = parent.Splits.Contains(split) ? new(split.Delivered.Index, []) : StoredProgress.Read(parent);
        var (replays, passed) = StoredProgress.Write(new QueueProgress(
            delivered.Index, [.. progress.Replays.Select(one => one with { Index = one.Index + shift })])
        {
            Passed = Math.Max(progress.Passed, progress.Delivered) + shift,
            Behind = [.. progress.Behind.Select(one => one with { Index = one.Index + shift })],
        });
        var numbering = QueueHistories.NumberingOf(parent.Log)
            .Fork(split.End.Index, begin.Index, QueueHistories.NumberAbove(heir?.Log, now));

        // Its own heirs inherit again, when it is opened and repeats its splits.
        var metadata = StoredQueue.Describe(split.Queues, heir?.Log.Metadata);
        metadata.Remove(StoredQueue.SplitsKey);
        metadata[StoredQueue.OriginKey] = $"{origin}";
        metadata[StoredQueue.DeliveredKey] = StoredQueue.Text(delivered.Index);
        metadata[StoredQueue.DeliveredOffsetKey] = StoredQueue.Text(delivered.Offset);
        metadata[StoredQueue.ReplaysKey] = replays;
        metadata[StoredProgress.PassedKey] = passed;
        metadata[QueueHistories.NumberingKey] = numbering.Text;
        return metadata;
    }
}
