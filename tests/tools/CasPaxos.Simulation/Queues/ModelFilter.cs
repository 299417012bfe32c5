using CasPaxos.Logs;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Streaming;
using Microsoft.Extensions.Logging;
using Orleans.Streams;

namespace CasPaxos.Simulation.Queues;

/// <summary>Passes the deliveries of a silo through the shipped code that reports, skips and moves consumers.</summary>
internal sealed class ModelFilter(StreamHost host, QueueWorld world, ModelOperator admin) : ILogger
{
    private readonly ConsumerCalls _calls = new();
    private readonly WatchedConsumers _consumers = new(host.Time, patience: TimeSpan.FromSeconds(0.3));

    /// <summary>Names the failure of each consumer. It lasts until an event is taken or a request is done.</summary>
    private readonly Dictionary<ModelConsumer, Guid> _failures = [];
    private bool _hasDelivered;

    public async Task ReportAsync()
    {
        var reporter = new StuckReporter(QueueWorld.Name, _consumers, host.Logs, host.Time, this);
        while (true)
        {
            await world.PauseAsync(host.Time, 0.5);
            (var hasQueue, _hasDelivered) = (_hasDelivered, false);
            try
            {
                await reporter.ReportAsync(hasQueue, CancellationToken.None);
            }
            catch (Exception failure) when (failure is LogException or TimeoutException)
            {
                // The next round tries again.
            }
        }
    }

    public async Task<Answer?> DeliverAsync(
        ModelConsumer consumer,
        EventBatch[] batches,
        StreamSequenceToken? handshake,
        Func<StreamSequenceToken?, Task<Answer?>> send)
    {
        _failures.TryAdd(consumer, world.Random.NextGuid());
        var history = batches[0].Delivery.Cursor.Cache.Numbering.Text;
        var attempt = new Attempt(_failures[consumer], history, EventRecord.TryRead(batches[0].Record)!.Value.Id);
        var (result, isOver) = ((Answer?)null, false);
        _hasDelivered = true;
        try
        {
            // The list of stuck consumers shows this name. So the judge learns which attempt an operator has seen.
            var name = new GrainId($"{attempt}");
            await _calls.DeliverAsync(
                _consumers,
                new(new(consumer.Stream, consumer.Subscription), name, batches, handshake),
                async token => isOver = (result = await send((StreamSequenceToken?)token)) is null,
                (request, _, token) =>
                {
                    admin.TakeAnswer(consumer, attempt, request);
                    (result, isOver) = (new Answer(token, token, IsAfter: true, IsEarliest: false), true);
                    return token;
                });
        }
        catch (Exception failure) when (failure is LogException or InvalidOperationException)
        {
            throw new OrleansException($"The dead letter was not stored. {failure.Message}");
        }

        _ = isOver && _failures.GetValueOrDefault(consumer) == attempt.Failure && _failures.Remove(consumer);
        return result;
    }

    /// <summary>Lists a consumer without a class if its event is in memory, because the judge needs its id.</summary>
    public Episode? List(StreamCursor cursor, long index)
    {
        if (cursor.Stream.Find(index) is not { } entry || entry.Index != index)
        {
            return null;
        }

        var consumer = world.Consumers.Single(one => one.Subscription == cursor.Subscription);
        _failures.TryAdd(consumer, world.Random.NextGuid());
        var id = EventRecord.TryRead(entry.Record)!.Value.Id;
        _hasDelivered = true;
        var attempt = new Attempt(_failures[consumer], cursor.Cache.Numbering.Text, id);
        return _consumers.Await(cursor, new($"{attempt}"), index);
    }

    void ILogger.Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter) => host.Reports.Lines.Add(formatter(state, exception));

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;
}

/// <summary>An attempt to deliver an entry.</summary>
/// <param name="Failure">The same for all attempts of a silo since the consumer has last taken an event.</param>
/// <param name="History">Differs after an import.</param>
/// <param name="Event">The id of the entry.</param>
internal sealed record Attempt(Guid Failure, string History, int Event)
{
    public override string ToString() => $"{Failure}/{History}/{Event}";
}
