using System.Collections.Concurrent;
using System.Reflection;
using CasPaxos.Orleans.Filters;
using Orleans.Streams;
using static CasPaxos.Orleans.OrleansInternals;

namespace CasPaxos.Orleans.Streaming;

/// <summary>The caches of this silo's pulling agents, by agent.</summary>
internal sealed class AgentCaches : ConcurrentDictionary<GrainId, QueueCache>;

/// <summary>
/// Passes the calls of pulling agents through <see cref="AgentCalls"/>. Orleans tells a provider neither that a
/// delivery has succeeded, nor why it has failed, nor whose cursor it is asking for.
/// </summary>
internal sealed class DeliveryFilter(AgentCaches caches, StartAnnouncement starts)
    : IOutgoingGrainCallFilter, IOwnCallFilter
{
    /// <summary>Set for the handshakes that really go to a consumer.</summary>
    private static readonly AsyncLocal<bool> IsAsking = new();

    public Task Invoke(IOutgoingGrainCallContext context)
    {
        if (context.SourceId is not { } source || source.Type != StreamAgent
            || !caches.TryGetValue(source, out var cache))
        {
            var isForSubscriptions = context.TargetId.Type == StreamCallFilter.Subscriptions;
            return isForSubscriptions ? starts.SendAsync(context) : context.Invoke();
        }

        var request = context.Request;
        return context.MethodName switch
        {
            Consumer.Handshake when !IsAsking.Value => Greet(context, cache),
            Consumer.Deliver => request.GetArgument(Consumer.BatchArgument) switch
            {
                EventBatch batch => DeliverAsync(context, [batch]),
                IBatchContainerBatch many => DeliverAsync(context, [.. many.BatchContainers.Cast<EventBatch>()]),
                _ => context.Invoke(),
            },
            Subscriptions.LookUp when request.GetArgument(0) is QualifiedStreamId stream =>
                AgentCalls.LookUpAsync(cache, stream.StreamId, context.Invoke),
            Subscriptions.Unsubscribe when request.GetArgument(0) is GuidId subscription =>
                AgentCalls.UnsubscribeAsync(cache, subscription.Guid, context.Invoke),
            _ => context.Invoke(),
        };
    }

    /// <summary>False for clients and grain services, which no call activates.</summary>
    public static bool IsGrain(GrainId consumer) => !consumer.IsClient() && !consumer.IsSystemTarget();

    /// <summary>Makes the handshake with a consumer's extension, or with a reference to it.</summary>
    public static async Task<Answer?> AskAsync(object consumer, MethodInfo handshake, GuidId subscription)
    {
        var call = (Task)handshake.Invoke(consumer, [subscription, CancellationToken.None])!;
        await call;
        return Read(subscription, handshake.ReturnType.GetProperty(nameof(Task<>.Result))!.GetValue(call));
    }

    /// <summary>An implicit subscriber resumes after its token, and an explicit one with it.</summary>
    private static Answer? Read(GuidId subscription, object? answer) => answer is null ? null : new Answer(
        answer,
        Consumer.TokenOf(answer) as StreamSequenceToken,
        Consumer.IsImplicit(subscription.Guid),
        Consumer.StartPositionOf(answer) is StreamSubscriptionStartPosition.EarliestAvailable);

    private static Task Greet(IOutgoingGrainCallContext context, QueueCache cache)
    {
        var (consumer, method) = (context.Grain, context.InterfaceMethod);
        var subscription = (GuidId)context.Request.GetArgument(Consumer.SubscriptionArgument)!;
        var isExplicit = !Consumer.IsImplicit(subscription.Guid);
        var token = cache.Greet(subscription.Guid, isExplicit, CallAsync);
        (token.Handshake!.Consumer, token.Handshake.IsGrain) = (context.TargetId, IsGrain(context.TargetId));
        context.Result = Wrap(method, token);
        return Task.CompletedTask;

        async Task<Answer?> CallAsync()
        {
            IsAsking.Value = true;
            return await AskAsync(consumer, method, subscription);
        }
    }

    private static async Task DeliverAsync(IOutgoingGrainCallContext context, EventBatch[] batches)
    {
        // The call clears its arguments.
        var subscription = (GuidId)context.Request.GetArgument(Consumer.SubscriptionArgument)!;
        var wasSent = false;
        var redirection = await AgentCalls.DeliverAsync(batches, subscription.Guid, context.TargetId, async handshake =>
        {
            wasSent = true;
            if (handshake is not null)
            {
                context.Request.SetArgument(Consumer.HandshakeArgument, handshake.Answer?.Original!);
            }

            await context.Invoke();
            return Read(subscription, context.Result);
        });
        if (redirection is not null)
        {
            context.Result = Wrap(context.InterfaceMethod, redirection);
        }
        else if (!wasSent)
        {
            context.Result = null;
        }
    }

    private static object Wrap(MethodInfo method, QueueToken token) =>
        Consumer.AnswerAfter(method.ReturnType.GenericTypeArguments[0], token);
}
