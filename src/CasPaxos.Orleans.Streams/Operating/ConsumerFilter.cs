using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Streams;
using static CasPaxos.Orleans.OrleansInternals.Consumer;

namespace CasPaxos.Orleans.Streaming;

/// <summary>Finds stuck consumers by the calls of pulling agents, and carries out the requests of operators.</summary>
/// <remarks>
/// Orleans has no way to move a cursor from outside. But a consumer may refuse a delivery and name the position that it
/// wants. So this filter gives that answer in the consumer's place, which works for one that cannot activate too.
/// </remarks>
internal sealed partial class ConsumerFilter(IServiceProvider services, ILogger<ConsumerFilter> logger)
    : IOutgoingGrainCallFilter, IDisposable
{
    private static readonly Type HandshakeToken = typeof(IBatchContainer).Assembly.GetType(HandshakeType)!;

    private readonly ConcurrentDictionary<GrainId, StuckReporter> _agents = [];

    /// <summary>
    /// The agent sends our answer with the next delivery, but the consumer expects its own last token. It would refuse
    /// the delivery, and so move back.
    /// </summary>
    private readonly ConcurrentDictionary<Subscription, (object Answer, object? Expected)> _moved = [];

    /// <summary>Needs no disposal, because it has no timer.</summary>
    private readonly CancellationTokenSource _stop = new();

    /// <summary>The time after which a consumer counts as stuck.</summary>
    public TimeSpan Patience { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>Call it after adding <see cref="DeliveryFilter"/>, which must see these answers as any other.</summary>
    public static void AddTo(ISiloBuilder builder) => builder.AddOutgoingGrainCallFilter<ConsumerFilter>();

    public Task Invoke(IOutgoingGrainCallContext context) =>
        context.SourceId is not { } agent || agent.Type != OrleansInternals.StreamAgent || context.MethodName != Deliver
            ? context.Invoke()
            : context.Request.GetArgument(BatchArgument) switch
            {
                EventBatch batch => DeliverAsync(context, agent, [batch]),
                IBatchContainerBatch { BatchContainers: [EventBatch, ..] all } =>
                    DeliverAsync(context, agent, [.. all.Cast<EventBatch>()]),
                _ => context.Invoke(),
            };

    /// <summary>Lets an idle agent remove reports that an import has brought back, or a silo has left.</summary>
    public void NoteIdle(GrainId agent, StreamHost host, QueueName queue) =>
        Watch(agent, host, queue).Wake(_stop.Token);

    public void Dispose() => _stop.Cancel();

    private async Task DeliverAsync(IOutgoingGrainCallContext context, GrainId agent, EventBatch[] batches)
    {
        var (call, delivery) = (context.Request, batches[0].Delivery);
        var stream = (QualifiedStreamId)call.GetArgument(StreamArgument)!;
        var subscription = new Subscription(stream.StreamId, ((GuidId)call.GetArgument(SubscriptionArgument)!).Guid);
        if (_moved.TryGetValue(subscription, out var moved) && moved.Answer.Equals(call.GetArgument(HandshakeArgument)))
        {
            call.SetArgument(HandshakeArgument, moved.Expected!);
        }

        var reporter = _agents.GetValueOrDefault(agent) ?? Watch(agent, stream);
        var consumers = reporter.Consumers;
        var history = delivery.Cursor.Cache.Numbering.Text;
        var (episode, request) =
            consumers.Begin(subscription, context.TargetId, batches[0].Index, () => delivery.IsOver, history);
        reporter.Wake(_stop.Token);
        try
        {
            await (request is null
                ? context.Invoke()
                : AnswerAsync(context, reporter.Queue, episode, request, batches));
        }
        catch (Exception failure)
        {
            consumers.Miss(episode, request is null ? $"{failure.GetType().Name}: {failure.Message}" : episode.Reason);
            throw;
        }

        if (request is null)
        {
            _moved.TryRemove(subscription, out _);
        }

        if (request is null && context.Result is not null)
        {
            consumers.Miss(episode, error: null);
        }
        else
        {
            consumers.End(episode);
        }
    }

    private async Task AnswerAsync(
        IOutgoingGrainCallContext context,
        QueueName name,
        Episode episode,
        ConsumerRequest request,
        EventBatch[] batches)
    {
        // The dead letters come first. Until the answer, the cursor keeps the checkpoint below their events.
        var queue = QueueMap.GetQueue(services.GetRequiredService<IGrainFactory>(), name.Provider.Name, name.Number);
        foreach (var batch in request.IsSkip ? batches : [])
        {
            var error = $"Skipped by an operator. {episode.Reason}";
            await queue.BuryAsync(batch.SequenceToken.SequenceNumber, batch.Record, $"{episode.Consumer}", error);
        }

        var next = request.IsSkip ? batches[^1].Index + 1 : request.Index;
        var answer = AnswerAfter(HandshakeToken, batches[0].TokenBefore(next));
        _moved[episode.Subscription] = (answer, context.Request.GetArgument(HandshakeArgument));
        (context.Result, episode.IsHandled) = (answer, true);
        LogMoved(episode.Consumer, episode.Subscription.Stream, batches[0].Index, next, request);
    }

    private StuckReporter Watch(GrainId agent, QualifiedStreamId stream)
    {
        var host = services.GetRequiredKeyedService<StreamHost>(stream.ProviderName);
        return Watch(agent, host, new(host.Provider, EventRecord.QueueOf(stream.StreamId, host.Options.Queues)));
    }

    private StuckReporter Watch(GrainId agent, StreamHost host, QueueName queue) => _agents.GetOrAdd(
        agent, _ => new(queue, new WatchedConsumers(host.Time, Patience), host.Logs, host.Time, logger));

    [LoggerMessage(4891, LogLevel.Warning,
        "Consumer {Consumer} of stream {Stream} has moved from position {From} to {To}, because an operator has " +
        "requested '{Request}'.")]
    private partial void LogMoved(GrainId consumer, StreamId stream, long from, long to, ConsumerRequest request);
}
