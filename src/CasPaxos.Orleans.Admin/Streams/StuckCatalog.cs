using System.Globalization;
using System.Runtime.CompilerServices;
using CasPaxos.Logs;

namespace CasPaxos.Orleans.Streaming;

/// <summary>Lists stuck consumers, and stores the requests of operators. It needs only the logs.</summary>
internal sealed class StuckCatalog(LogClient logs)
{
    public const string Oldest = "oldest";
    public const string End = "end";

    /// <summary>Lists the stuck consumers of a provider, or with null those of all providers.</summary>
    public IAsyncEnumerable<StoredStuck> ListAsync(ProviderName? provider, CancellationToken cancellationToken) =>
        ListAsync(provider is { } one ? StuckName.PrefixOf(one) : StuckName.All, cancellationToken);

    public async IAsyncEnumerable<StoredStuck> ListAsync(
        string prefix, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var log in logs.ListAsync(prefix, cancellationToken))
        {
            if (StuckName.FromLog(log.Name) is { } name)
            {
                yield return new StoredStuck(name, log);
            }
        }
    }

    /// <summary>Returns null if the consumer is not stuck.</summary>
    public async Task<StoredStuck?> FindAsync(StuckName name, CancellationToken cancellationToken) =>
        await logs.GetLog(name.Log).GetStateAsync(cancellationToken: cancellationToken) is { } log
            ? new StoredStuck(name, log)
            : null;

    /// <exception cref="ArgumentException">The text names no position in any queue.</exception>
    public static void CheckPosition(string position)
    {
        if (position is not (Oldest or End)
            && !long.TryParse(position, NumberStyles.None, CultureInfo.InvariantCulture, out _))
        {
            throw new ArgumentException(
                $"'{position}' is not a position. Give an index of 0 or more, '{Oldest}' or '{End}'.",
                nameof(position));
        }
    }

    /// <summary>Asks for a dead letter instead of the consumer's event. Returns null if it is not stuck.</summary>
    /// <exception cref="InvalidOperationException">Another request is waiting.</exception>
    public Task<ConsumerRequest?> SkipAsync(StuckName name, CancellationToken cancellationToken) =>
        RequestAsync(name, static stuck => new(IsSkip: true, stuck.Position), cancellationToken);

    /// <summary>Asks to continue at a position. Returns null if the consumer is not stuck.</summary>
    /// <param name="name">The consumer.</param>
    /// <param name="position">An index, <see cref="Oldest"/> or <see cref="End"/>.</param>
    /// <param name="acceptsLoss">False to refuse a move forward.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ArgumentException">The queue has no such position.</exception>
    /// <exception cref="InvalidOperationException">Another request is waiting, or events would be lost.</exception>
    public async Task<ConsumerRequest?> MoveAsync(
        StuckName name, string position, bool acceptsLoss, CancellationToken cancellationToken)
    {
        CheckPosition(position);
        if (await logs.GetLog(name.Queue.Log).GetStateAsync(cancellationToken: cancellationToken) is not { } queue)
        {
            return null;
        }

        // A new queue may have yet to deliver entries of its parent, which come before its first one.
        var first = Math.Min(queue.First, new StoredQueue(name.Queue, queue).Delivered);
        var index = position switch
        {
            Oldest => first,
            End => queue.Next,
            _ => long.Parse(position, CultureInfo.InvariantCulture),
        };
        return await RequestAsync(name, Decide, cancellationToken);

        ConsumerRequest Decide(StoredStuck stuck) =>
            index < first || index > queue.Next ? throw new ArgumentException(
                $"The position is {index}, but {name.Queue} has only those from {first} to {queue.Next}.",
                nameof(position))
            : index > stuck.Position && !acceptsLoss ? throw new InvalidOperationException(
                $"Consumer {name.Id} would never get its events from position {stuck.Position} to {index - 1}, and " +
                "they would not become dead letters. Skip one event at a time, or accept the loss (--accept-loss).")
            : new(IsSkip: false, index);
    }

    private async Task<ConsumerRequest?> RequestAsync(
        StuckName name, Func<StoredStuck, ConsumerRequest> decide, CancellationToken cancellationToken)
    {
        var log = logs.GetLog(name.Log);
        var state = await log.GetStateAsync(cancellationToken: cancellationToken);
        while (state is { Metadata: var known, MetadataETag: var expected })
        {
            var stuck = new StoredStuck(name, state);
            var request = decide(stuck);
            if (stuck.Request is { } waiting)
            {
                // The silo may have read it already, so it cannot be replaced.
                return waiting == request ? request : throw new InvalidOperationException(
                    $"The request '{waiting}' is still waiting for the next delivery to consumer {name.Id}. Try " +
                    "again when it is done.");
            }

            var metadata = new Dictionary<string, string>(known) { [StoredStuck.RequestKey] = $"{request}" };
            (state, var applied) = await log.SetMetadataAsync(metadata, expected, cancellationToken);
            if (applied)
            {
                return request;
            }
        }

        return null;
    }
}
