using CasPaxos.Logs;
using CasPaxos.Orleans.Rehearsing;
using Orleans.Serialization;

namespace CasPaxos.Orleans.Streaming;

/// <summary>Lets a rehearsal read the undelivered events and the dead letters of a provider.</summary>
internal sealed class QueueCheck(string provider, CasPaxosStreamOptions options, Serializer serializer) : IJournalCheck
{
    public async Task<IReadOnlyCollection<Observation>> RunAsync(Log log, LogState state, CancellationToken stop)
    {
        var queue = QueueName.FromLog(state.Name) is { } name ? new StoredQueue(name, state) : null;
        if (queue is not null && SplitRules.FindProblem(provider, queue.Queues, options.Queues) is { } problem)
        {
            return [new(FindingKind.Refused, "", $"streams.{provider}", problem)];
        }

        var found = new HashSet<Observation>();
        await foreach (var entry in log.ReadAsync(state, Math.Max(state.First, queue?.Delivered ?? 0), stop))
        {
            try
            {
                EventRecord.TryRead(entry.Data)?.ReadEvents(serializer);
            }
            catch (Exception failure) when (failure is not OutOfMemoryException)
            {
                // The message of the exception may quote the event.
                found.Add(new(FindingKind.UnreadableEvent, "", $"streams.{provider}",
                    $"{(queue is null ? "A dead letter" : "An undelivered event")} cannot be read " +
                    $"({failure.GetType().Name}). Keep the classes of events, or their names in [Alias]."));
            }
        }

        return found;
    }
}
