using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Streams;
using static CasPaxos.Orleans.OrleansInternals;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Tells a queue of each new subscriber, and of its start (rule S10). An agent would learn of it only with the stream's
/// next event. Orleans keeps the start only in the activation, and a later call to ask for it could activate the grain.
/// </summary>
internal sealed partial class StartAnnouncement(
    IServiceProvider services, LocalActivations activations, ILogger<StreamCallFilter> logger) : IDisposable
{
    /// <summary>In a call that subscribes, it says that the subscriber's silo announces the start.</summary>
    private const string Key = "caspaxos.start";

    private static readonly MethodInfo Handshake = typeof(IBatchContainer).Assembly
        .GetType(Consumer.Interface)!
        .GetMethod(Consumer.Handshake, [typeof(GuidId), typeof(CancellationToken)])!;

    private readonly ConcurrentDictionary<(StreamHost Host, int Queue), SemaphoreSlim> _turns = [];
    private volatile bool _isDisposed;

    /// <summary>A grain that is active so long after it has subscribed is not about to close.</summary>
    public static TimeSpan Stay { get; } = TimeSpan.FromSeconds(1);

    /// <summary>After so many failures, a notice waits for its turn. Tests lower it.</summary>
    public int EarlyAttempts { get; set; } = 30;

    /// <summary>Makes a call of the grain that keeps a stream's subscriptions.</summary>
    public async Task SendAsync(IOutgoingGrainCallContext call)
    {
        if (call.SourceContext is not { } grain || FindGrain(call) != grain.GrainId
            || call.Request.GetArgument(Subscriptions.StreamArgument) is not QualifiedStreamId stream
            || services.GetKeyedService<StreamHost>(stream.ProviderName) is not { } host)
        {
            await call.Invoke();
            return;
        }

        // A grain that subscribes through the subscription manager may have no extension, and so no start.
        var (subscription, activated) = (SubscriptionOf(call), activations.HasActivatedAsync(grain));
        var answer = grain.GetComponent(Handshake.DeclaringType!) is { } consumer
            ? await DeliveryFilter.AskAsync(consumer, Handshake, subscription)
            : null;
        RequestContext.Set(Key, true);
        await call.Invoke();
        if (Describe(host, stream.StreamId, subscription, answer) is { IsNamed: true } start)
        {
            Detached.Run(() => AnnounceAsync(host, start, grain, activated)).Ignore();
        }
    }

    /// <summary>
    /// Returns the notice for a call that subscribes. Null if a grain's own call lacks the <see cref="Key"/>, as it
    /// does after a call filter has cleared the request context.
    /// </summary>
    public static SubscriptionStart? Receive(IIncomingGrainCallContext call, StreamHost host, StreamId stream)
    {
        var (isAnnounced, grain) = (RequestContext.Remove(Key), FindGrain(call));
        return isAnnounced || grain is null ? new(stream, SubscriptionOf(call).Guid)
            : grain != call.SourceId ? Describe(host, stream, SubscriptionOf(call), answer: null)
            : null;
    }

    /// <summary>
    /// Repeats a notice for as long as the silo runs. The late notices of a queue take turns, so that a long outage
    /// does not pile up calls.
    /// </summary>
    public async Task NotifyAsync(StreamHost host, StreamId stream, SubscriptionStart? start)
    {
        SemaphoreSlim? turn = null;
        for (var attempt = 1; !_isDisposed; attempt++)
        {
            var queue = host.Limits.FirstQueueOf(stream);
            try
            {
                await QueueMap.GetQueue(services.GetRequiredService<IGrainFactory>(), host.Provider.Name, queue)
                    .SubscribedAsync(stream, start);
                break;
            }
            catch (Exception failure) when (attempt == EarlyAttempts)
            {
                LogNotNotified(stream, failure.Message);
                turn = _turns.GetOrAdd((host, queue), static _ => new(1));
                await turn.WaitAsync();
            }
            catch (Exception)
            {
                await Task.Delay(RetryPause.After(attempt), host.Time);
            }
        }

        turn?.Release();
    }

    public void Dispose() => _isDisposed = true;

    private static SubscriptionStart Describe(StreamHost host, StreamId stream, GuidId subscription, Answer? answer) =>
        new(stream, subscription.Guid)
        {
            IsNamed = answer is not null || host.BeginsEarliest,
            IsEarliest = answer?.IsEarliest ?? host.BeginsEarliest,
            Number = answer?.Token?.SequenceNumber,
            Event = answer?.Token?.EventIndex ?? 0,
        };

    private static GuidId SubscriptionOf(IGrainCallContext call) => (GuidId)call.Request.GetArgument(0)!;

    /// <summary>Returns the grain that a call subscribes. Other consumers are asked at once.</summary>
    private static GrainId? FindGrain(IGrainCallContext call) => call.MethodName == Subscriptions.Subscribe
        && call.Request.GetArgument(Subscriptions.SubscriberArgument) is GrainId subscriber
        && DeliveryFilter.IsGrain(subscriber)
            ? subscriber
            : null;

    /// <summary>The replay of a failed activation would cause the next one, which would subscribe again.</summary>
    private async Task AnnounceAsync(
        StreamHost host, SubscriptionStart start, IGrainContext grain, Task<bool> activated)
    {
        if (!await activated)
        {
            return;
        }

        await NotifyAsync(host, start.Stream, start);
        if (start.Number is not null)
        {
            await Task.Delay(Stay, host.Time);
            if (activations.IsActive(grain))
            {
                await NotifyAsync(host, start.Stream, start with { IsActive = true });
            }
        }
    }

    [LoggerMessage(4844, LogLevel.Warning,
        "The queue of stream {Stream} cannot be told of a new subscriber. The silo keeps trying, and a replay begins " +
        "when the queue answers. {Problem}")]
    private partial void LogNotNotified(StreamId stream, string problem);
}
