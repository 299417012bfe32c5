using System.Collections.Concurrent;
using CasPaxos.Logs;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Finds out whether the log of a queue was replaced since it was last open. An import gives the log a new id, which
/// then differs from the one in its metadata. Only this silo's memory shows a deletion or a restore.
/// </summary>
internal sealed class QueueHistories(TimeProvider time, StreamReports reports)
{
    public const string NumberingKey = "numbers";

    private const string IdKey = "log";

    private readonly ConcurrentDictionary<QueueName, LogState> _last = [];

    public static Numbering NumberingOf(LogState state) => new(state.Metadata.GetValueOrDefault(NumberingKey, ""));

    /// <summary>A lost history may have had any number so far. No queue takes a million events a second.</summary>
    public static long NumberAbove(LogState? last, DateTimeOffset now) =>
        Math.Max(now.ToUnixTimeMilliseconds() * 1000, last is null ? 0 : NumberingOf(last).NumberOf(last.Next) + 1);

    public void Remember(QueueName queue, LogState state) => _last[queue] = state;

    /// <summary>Returns a state whose numbering is safe to use. Call it before the writer's first append.</summary>
    public async Task<LogState> ConfirmAsync(QueueName queue, LogWriter writer, CancellationToken cancellationToken)
    {
        var (state, last) = (writer.State!, _last.GetValueOrDefault(queue));
        var (id, numbering) = ($"{state.Id:N}", NumberingOf(state));
        var isReplaced = state.Metadata.GetValueOrDefault(IdKey, id) != id
            || (last is not null && !state.Continues(last) && numbering.Latest <= NumberingOf(last).Latest);
        if (!isReplaced && state.Metadata.ContainsKey(IdKey))
        {
            return state;
        }

        var metadata = new Dictionary<string, string>(state.Metadata) { [IdKey] = id };
        if (isReplaced)
        {
            var first = new StoredQueue(queue, state).KeepsInherited ? long.MinValue : state.First;
            metadata[NumberingKey] = numbering.Renew(first, state.Next, NumberAbove(last, time.GetUtcNow())).Text;
        }

        var (marked, applied) = await writer.Log.SetMetadataAsync(metadata, state.MetadataETag, cancellationToken);
        if (!applied || marked!.Next != state.Next)
        {
            throw new OrleansException($"The {queue} is unavailable: its log has changed while it was opened.");
        }

        if (isReplaced)
        {
            reports.Replaced(queue, new StoredQueue(queue, marked).Lag, NumberingOf(marked).Latest);
        }

        return marked;
    }
}
