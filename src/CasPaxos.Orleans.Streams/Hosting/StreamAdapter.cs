using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>Connects a provider to Orleans' persistent streams. A client has no host, and only publishes.</summary>
internal sealed class StreamAdapter(IServiceProvider services, string name)
    : IQueueAdapterFactory, IQueueAdapter, IQueueAdapterCache, IStreamQueueMapper
{
    private readonly StreamHost? _host = services.GetKeyedService<StreamHost>(name);
    private readonly KnownSubscribers? _known = services.GetKeyedService<KnownSubscribers>(name);
    private readonly Serializer _serializer = services.GetRequiredService<Serializer>();
    private readonly IGrainFactory _grains = services.GetRequiredService<IGrainFactory>();
    private readonly ConcurrentDictionary<QueueId, QueueCache> _created = [];
    private readonly AgentStreams _registered = new();
    private StreamPublisher _publisher = null!;

    public string Name => name;

    public bool IsRewindable => true;

    public StreamProviderDirection Direction => StreamProviderDirection.ReadWrite;

    private StreamHost Host => _host ?? throw new InvalidOperationException("Only silos read queues.");

    public Task<IQueueAdapter> CreateAdapter() => CreateAdapter(CancellationToken.None);

    public async Task<IQueueAdapter> CreateAdapter(CancellationToken cancellationToken)
    {
        await (_host?.CheckQueuesAsync(cancellationToken) ?? Task.CompletedTask);
        await (_host?.Implicit is null ? Task.CompletedTask : _known!.StartAsync(cancellationToken));
        _publisher = new StreamPublisher(
            name,
            _grains,
            services.GetRequiredService<IClusterManifestProvider>(),
            _host?.Limits,
            _host?.Time ?? TimeProvider.System);
        return this;
    }

    public IQueueAdapterCache GetQueueAdapterCache() => this;

    public IStreamQueueMapper GetStreamQueueMapper() => this;

    /// <summary>Cursors store dead letters themselves. An application may add a handler under the name.</summary>
    public Task<IStreamFailureHandler> GetDeliveryFailureHandler(QueueId queueId) => Task.FromResult(
        services.GetKeyedService<IStreamFailureHandler>(name) ?? new NoOpStreamDeliveryFailureHandler());

    public IEnumerable<QueueId> GetAllQueues() => Enumerable.Range(0, Host.Limits.Queues).Select(IdOf);

    public QueueId GetQueueForStream(StreamId streamId) => IdOf(EventRecord.QueueOf(streamId, Host.Limits.Queues));

    public Task QueueMessageBatchAsync<T>(
        StreamId streamId,
        IEnumerable<T> events,
        StreamSequenceToken? token,
        Dictionary<string, object>? requestContext)
    {
        ArgumentNullException.ThrowIfNull(events);
        if (token is not null)
        {
            throw new ArgumentException("The queue gives each event its token. Publish without one.", nameof(token));
        }

        return events.Select(static one => (object?)one).ToArray() is { Length: > 0 } all
            ? _publisher.PublishAsync(EventRecord.Of(streamId, all, requestContext, _serializer))
            : Task.CompletedTask;
    }

    public IQueueCache CreateQueueCache(QueueId queueId)
    {
        var agents = services.GetRequiredService<IOptionsMonitor<StreamPullingAgentOptions>>().Get(name);
        var number = (int)queueId.GetNumericId();
        return _created[queueId] = new QueueCache(
            Host,
            new QueueName(Host.Provider, number),
            QueueMap.GetQueue(_grains, name, number),
            _serializer)
        {
            CombinesBatches = agents.BatchContainerBatchSize > 1,
            ClientPatience = agents.MaxEventDeliveryTime / 2,
        };
    }

    /// <remarks>The agent calls this itself, right after it has created its cache.</remarks>
    public IQueueAdapterReceiver CreateReceiver(QueueId queueId)
    {
        var agent = services.GetRequiredService<IGrainContextAccessor>().GrainContext;
        var caches = services.GetRequiredService<AgentCaches>();
        var cache = _created.TryRemove(queueId, out var created)
            ? caches[agent.GrainId] = created
            : throw new InvalidOperationException($"{queueId} has no cache.");
        cache.IsRegistered = stream => _registered.Contains(agent, new QualifiedStreamId(name, stream));
        cache.Absent.Judge = _known!.Judge;
        var consumers = services.GetServices<IOutgoingGrainCallFilter>().OfType<ConsumerFilter>().First();
        var presence = services.GetRequiredService<GrainPresence>();
        cache.Absent.List = (cursor, index) =>
            consumers.NoteAbsent(agent.GrainId, cursor, index, presence.FindAbsence(cursor.Handshake!.Consumer.Type));
        return new QueueReceiver(
            cache,
            matches => _registered.Forget(agent, matches),
            () => caches.TryRemove(KeyValuePair.Create(agent.GrainId, cache)))
        {
            Idle = () => consumers.NoteIdle(agent.GrainId, Host, cache.Name),
            HasOtherSubscribers = Host.Implicit is null ? static () => false : WatchSubscribers(agent, _known),
        };
    }

    private Func<bool> WatchSubscribers(IGrainContext agent, KnownSubscribers known)
    {
        AgentLookups.Install(agent, known, services);
        var classes = known.Classes;
        return () =>
        {
            (var before, classes) = (classes, known.Classes);
            _ = Detached.Start(known.RefreshAsync);
            return classes != before;
        };
    }

    private QueueId IdOf(int number) =>
        QueueId.GetQueueId(name, (uint)number, (uint)number * (uint.MaxValue / SplitRules.QueuesMax));
}
