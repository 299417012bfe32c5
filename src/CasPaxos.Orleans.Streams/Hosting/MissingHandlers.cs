using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using Orleans.Streams;
using Orleans.Streams.Core;
using static CasPaxos.Orleans.OrleansInternals;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Keeps the events of a grain that is subscribed, but has no handler for the stream. Orleans would drop them, and tell
/// the agent that they are delivered. Safe for concurrent use.
/// </summary>
internal sealed class MissingHandlers
{
    /// <summary>The agent knows the failure by this text, because silos of any release can pass a text on.</summary>
    private const string Problem = "The grain is subscribed to the stream, but has no handler for it. Resume the " +
        "subscription in OnActivateAsync, or unsubscribe.";

    private static readonly FieldInfo Handles = typeof(IBatchContainer).Assembly.GetType(Consumer.Extension)!
        .GetField(Consumer.HandlesField, BindingFlags.NonPublic | BindingFlags.Instance)!;

    /// <summary>When the present series of refusals began.</summary>
    private readonly ConditionalWeakTable<StreamCursor, StrongBox<long>> _since = [];

    /// <summary>
    /// Runs on the consumer's silo. A grain that Orleans asks for a handler decides itself, and one that has subscribed
    /// again gets the event through its newer subscription.
    /// </summary>
    public static Task DeliverOrRefuseAsync(IIncomingGrainCallContext context)
    {
        var call = context.Request;
        var isUnhandled = call.GetTarget() is { } extension && extension.GetType() == Handles.DeclaringType
            && call.GetArgument(Consumer.BatchArgument)
                is EventBatch or IBatchContainerBatch { BatchContainers: [EventBatch, ..] }
            && Handles.GetValue(extension) is IDictionary handles
            && !handles.Contains(call.GetArgument(Consumer.SubscriptionArgument)!)
            && DeliveryFilter.IsGrain(context.TargetId)
            && context.Grain is not IStreamSubscriptionObserver
            && !handles.Values.Cast<object>().Select(StreamOf).Contains(call.GetArgument(Consumer.StreamArgument));
        return isUnhandled ? throw new OrleansException(Problem) : context.Invoke();
    }

    /// <summary>
    /// Runs on the agent's silo. The grain may be about to resume or to unsubscribe, so it first gets some time. Then
    /// its events become dead letters at once, because retries of each would fill the queue.
    /// </summary>
    public async Task WatchAsync(Task delivery, IOutgoingGrainCallContext context, EventBatch[] batches)
    {
        var cursor = batches[0].Delivery.Cursor;
        try
        {
            await delivery;
            _since.Remove(cursor);
        }
        catch (OrleansException refusal) when (refusal.Message == Problem && (cursor.IsDropped || IsOverdue(cursor)))
        {
            foreach (var batch in cursor.IsDropped ? [] : batches)
            {
                await cursor.Cache.Queue.BuryAsync(
                    batch.SequenceToken.SequenceNumber, batch.Record, $"{context.TargetId}", Problem);
            }

            context.Result = null;
        }
    }

    private static object StreamOf(object handle) => new QualifiedStreamId(
        (string)Calls.Read(handle, nameof(StreamSubscriptionHandle<>.ProviderName))!,
        (StreamId)Calls.Read(handle, nameof(StreamSubscriptionHandle<>.StreamId))!);

    private bool IsOverdue(StreamCursor cursor)
    {
        var since = _since.GetValue(cursor, static one => new(one.Cache.Time.GetTimestamp())).Value;
        return cursor.Cache.Time.GetElapsedTime(since) >= cursor.Cache.ClientPatience / 2;
    }
}
