using System.Collections.Concurrent;
using System.Diagnostics;
using CasPaxos.Orleans.Filters;
using Microsoft.Extensions.Logging;
using Orleans.Streams;
using static CasPaxos.Orleans.OrleansInternals.Consumer;

namespace CasPaxos.Orleans.Streaming;

/// <summary>Finds stuck consumers by the calls of pulling agents, and carries out the requests of operators.</summary>
/// <remarks>
/// Orleans has no way to move a cursor from outside. But a consumer may refuse a delivery and name the position that it
/// wants. So this filter gives that answer in the consumer's place, which works for one that cannot activate too.
/// </remarks>
internal sealed partial class ConsumerFilter(AgentCaches caches, SiloOutages outages, ILogger<ConsumerFilter> logger)
    : IOutgoingGrainCallFilter, IOwnCallFilter, IDisposable
{
    private static readonly Type HandshakeToken = typeof(IBatchContainer).Assembly.GetType(HandshakeType)!;

    /// <summary>For how long a call may still take after an eviction. A poll waits for events.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(750);
    private static readonly TimeSpan PollGrace = TimeSpan.FromSeconds(3);

    private readonly ConcurrentDictionary<GrainId, StuckReporter> _agents = [];
    private readonly ConsumerCalls _calls = new();
    private readonly MissingHandlers _missing = new();
    private readonly LostReads _reads = new();

    /// <summary>Needs no disposal, because it has no timer.</summary>
    private readonly CancellationTokenSource _stop = new();

    /// <summary>The time after which a consumer counts as stuck.</summary>
    public TimeSpan Patience { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>The consumers of an absent class are listed after this time, so a restart writes nothing.</summary>
    public TimeSpan AbsenceMax { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>Call it after adding <see cref="DeliveryFilter"/>, which must see these answers as any other.</summary>
    public static void AddTo(ISiloBuilder builder) => builder.AddOutgoingGrainCallFilter<ConsumerFilter>();

    public Task Invoke(IOutgoingGrainCallContext context)
    {
        if (context.TargetId.Type == QueueMap.QueueType)
        {
            var grace = context.MethodName == nameof(IQueueGrain.PollAsync) ? PollGrace : Grace;
            var call = LostReads.IsRead(context.MethodName) ? _reads.InvokeAsync(context) : context.Invoke();
            return outages.WatchAsync(call, grace);
        }

        if (context.SourceId is not { } agent || agent.Type != OrleansInternals.StreamAgent)
        {
            return context.Invoke();
        }

        return context.MethodName switch
        {
            Deliver => context.Request.GetArgument(BatchArgument) switch
            {
                EventBatch batch => DeliverAsync(context, agent, [batch]),
                IBatchContainerBatch { BatchContainers: [EventBatch, ..] all } =>
                    DeliverAsync(context, agent, [.. all.Cast<EventBatch>()]),
                _ => context.Invoke(),
            },
            OrleansInternals.Consumer.Handshake or OrleansInternals.Subscriptions.LookUp
                when caches.ContainsKey(agent) => CallAsync(context, delivery: null),
            _ => context.Invoke(),
        };
    }

    /// <summary>Lets an idle agent remove reports that an import has brought back, or a silo has left.</summary>
    public void NoteIdle(GrainId agent, StreamHost host, QueueName queue) =>
        Watch(agent, host, queue).Wake(_stop.Token);

    /// <summary>Lists a consumer whose class has been absent for long. Returns null if it has not.</summary>
    public Episode? NoteAbsent(GrainId agent, StreamCursor cursor, long index, TimeSpan? absence)
    {
        if (!(absence >= AbsenceMax))
        {
            return null;
        }

        var reporter = Watch(agent, cursor.Cache.Host, cursor.Cache.Name);
        var episode = reporter.Consumers.Await(cursor, cursor.Handshake!.Consumer, index);
        reporter.Wake(_stop.Token);
        return episode;
    }

    public void Dispose() => _stop.Cancel();

    private Task DeliverAsync(IOutgoingGrainCallContext context, GrainId agent, EventBatch[] batches)
    {
        var call = context.Request;
        var stream = (QualifiedStreamId)call.GetArgument(StreamArgument)!;
        var subscription = new Subscription(stream.StreamId, ((GuidId)call.GetArgument(SubscriptionArgument)!).Guid);
        var cache = batches[0].Delivery.Cursor.Cache;
        var reporter = _agents.GetValueOrDefault(agent) ?? Watch(agent, cache.Host, cache.Name);
        var delivery = _calls.DeliverAsync(
            reporter.Consumers,
            new ConsumerCall(subscription, context.TargetId, batches, call.GetArgument(HandshakeArgument)),
            SendAsync,
            Answer);
        reporter.Wake(_stop.Token);
        return delivery;

        async Task<bool> SendAsync(object? handshake)
        {
            call.SetArgument(HandshakeArgument, handshake!);
            await _missing.WatchAsync(CallAsync(context, batches[0].Delivery), context, batches);
            return context.Result is null;
        }

        object Answer(ConsumerRequest request, long next, StreamSequenceToken token)
        {
            LogMoved(context.TargetId, subscription.Stream, batches[0].Index, next, request);
            return context.Result = AnswerAfter(HandshakeToken, token);
        }
    }

    private async Task CallAsync(IOutgoingGrainCallContext context, Delivery? delivery)
    {
        var since = delivery?.SentAt ?? Stopwatch.GetTimestamp();
        delivery?.SentAt = since;
        try
        {
            await outages.WatchAsync(context.Invoke(), Grace, delivery is null ? null : context.TargetId);
        }
        catch (Exception failure)
        {
            var isAbsent = delivery?.Cursor is { } cursor && cursor.Cache.Absent.Of(cursor) != Attendance.Present;
            var isExcused = await outages.ExcusesAsync(failure, since) || isAbsent;
            delivery?.IsExcused |= isExcused && !outages.EndsSubscriptions(delivery.Cursor.Cache.Name.Provider.Name);
            throw;
        }
    }

    private StuckReporter Watch(GrainId agent, StreamHost host, QueueName queue) => _agents.GetOrAdd(
        agent,
        _ => new(queue, new WatchedConsumers(host.Time, Patience), host.Logs, host.Time, logger)
        {
            Telemetry = StuckTelemetry.Of(host.HostEnvironment),
        });

    [LoggerMessage(4891, LogLevel.Warning,
        "Consumer {Consumer} of stream {Stream} has moved from position {From} to {To}, because an operator has " +
        "requested '{Request}'.")]
    private partial void LogMoved(GrainId consumer, StreamId stream, long from, long to, ConsumerRequest request);
}
