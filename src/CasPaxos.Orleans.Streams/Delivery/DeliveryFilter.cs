using System.Collections.Concurrent;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>The caches of this silo's pulling agents, by agent.</summary>
internal sealed class AgentCaches : ConcurrentDictionary<GrainId, QueueCache>;

/// <summary>
/// Watches the calls of pulling agents to consumers. Orleans tells a provider neither that a delivery has succeeded,
/// nor why it has failed, nor that a new subscriber is about to get a cursor.
/// </summary>
internal sealed class DeliveryFilter(AgentCaches caches) : IOutgoingGrainCallFilter
{
    private static readonly GrainType Agent = GrainType.Create("sys.svc.stream.agent");

    /// <summary>The agent creates the cursor in one of its next turns.</summary>
    private static readonly TimeSpan AfterHandshake = TimeSpan.FromSeconds(1);

    /// <summary>By default, the agent tries again within 30 s.</summary>
    private static readonly TimeSpan AfterFailedHandshake = TimeSpan.FromSeconds(35);

    public Task Invoke(IOutgoingGrainCallContext context)
    {
        if (context.SourceId is not { } source || source.Type != Agent || !caches.TryGetValue(source, out var cache))
        {
            return context.Invoke();
        }

        return context.MethodName switch
        {
            "GetSequenceToken" => ShakeHandsAsync(context, cache),
            "DeliverBatch" => context.Request.GetArgument(2) switch
            {
                EventBatch batch => DeliverAsync(context, [batch]),
                IBatchContainerBatch many => DeliverAsync(context, [.. many.BatchContainers.Cast<EventBatch>()]),
                _ => context.Invoke(),
            },
            _ => context.Invoke(),
        };
    }

    /// <summary>A busy consumer answers late. Until then, no cursor keeps the checkpoint below its events.</summary>
    private static async Task ShakeHandsAsync(IOutgoingGrainCallContext context, QueueCache cache)
    {
        var (hold, delay) = (cache.Hold(), AfterHandshake);
        try
        {
            await InvokeAsync(context, cache);
        }
        catch (ClientNotAvailableException)
        {
            // The agent would end the subscription at once. If the client returns, a delivery learns its token.
            context.Result = null;
        }
        catch (Exception)
        {
            delay = AfterFailedHandshake;
            throw;
        }
        finally
        {
            hold.EndAfter(delay);
        }
    }

    private static async Task DeliverAsync(IOutgoingGrainCallContext context, EventBatch[] batches)
    {
        var cursor = batches[0].Delivery.Cursor;
        try
        {
            await InvokeAsync(context, cursor.Cache);

            // With a result, the consumer has refused the batch, and asks for another position.
            Array.ForEach(batches, batch => batch.Delivery.HasSucceeded = context.Result is null);
            cursor.AbsentSince = null;
        }
        catch (ClientNotAvailableException absent) when (MayReturn(cursor))
        {
            // A client needs time to reconnect after a restart of the silos. The agent retries other exceptions.
            throw Record(new OrleansException($"The client is not connected. {absent.Message}"));
        }
        catch (Exception failure)
        {
            Record(failure);
            throw;
        }

        Exception Record(Exception failure)
        {
            Array.ForEach(batches, batch => batch.Delivery.Failure = (context.TargetId, failure));
            return failure;
        }
    }

    /// <summary>
    /// An implicit subscriber resumes after its token, and an explicit one with it. The agent asks for the same cursor,
    /// and skips the event only if that has it at once. Orleans marks implicit subscriptions in the last bit.
    /// </summary>
    private static async Task InvokeAsync(IOutgoingGrainCallContext context, QueueCache cache)
    {
        var subscription = context.Request.GetArgument(0) as GuidId; // The call clears its arguments.
        await context.Invoke();
        if (context.Result is { } answer && subscription?.Guid.ToByteArray()[^1] >= 0x80
            && answer.GetType().GetProperty("Token")?.GetValue(answer) is StreamSequenceToken token and not QueueToken)
        {
            cache.BeginAfter(token);
        }
    }

    private static bool MayReturn(StreamCursor cursor)
    {
        var time = cursor.Cache.Time;
        return time.GetElapsedTime(cursor.AbsentSince ??= time.GetTimestamp()) < cursor.Cache.ClientPatience;
    }
}
