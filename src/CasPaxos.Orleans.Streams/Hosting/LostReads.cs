using System.Collections.Concurrent;
using System.Diagnostics;
using static System.FormattableString;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Gives up a read of a queue that gets no answer, so that its agent repeats it. Orleans loses the calls on a
/// connection that breaks, and the queue would stand for the minute of the call's timeout. Safe for concurrent use.
/// </summary>
internal sealed class LostReads
{
    /// <summary>A poll waits up to two seconds for events.</summary>
    private static readonly TimeSpan PatienceMin = TimeSpan.FromSeconds(5);

    /// <summary>Twice the time of the last such call, so that the reads of a slow queue do come to an end.</summary>
    private readonly ConcurrentDictionary<(GrainId Queue, string Method), TimeSpan> _patience = [];

    public static bool IsRead(string method) => method
        is nameof(IQueueGrain.PollAsync) or nameof(IQueueGrain.ReadAsync) or nameof(IQueueGrain.GetProgressAsync);

    public async Task InvokeAsync(IOutgoingGrainCallContext context)
    {
        var key = (context.TargetId, context.MethodName);
        var began = Stopwatch.GetTimestamp();
        var patience = _patience.GetValueOrDefault(key, PatienceMin);
        var call = context.Invoke();
        await call.WaitAsync(patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var taken = Stopwatch.GetElapsedTime(began);
        _patience[key] = 2 * taken > PatienceMin ? 2 * taken : PatienceMin;
        if (!call.IsCompleted)
        {
            ReturnNoticesAsync(call, context).Ignore(); // It finishes this call, in the caller's context.
            throw new TimeoutException(Invariant($"The queue has not answered within {patience.TotalSeconds:0} s."));
        }

        await call;
    }

    /// <summary>A queue tells of each new subscriber only once, and nobody reads a late page.</summary>
    private static async Task ReturnNoticesAsync(Task call, IOutgoingGrainCallContext context)
    {
        await call;
        if (context is { Result: QueuePage page, Grain: IQueueGrain queue })
        {
            await Task.WhenAll(page.Subscribed.Select(static stream => new SubscriptionStart(stream, Guid.Empty))
                .Concat(page.Starts).Select(start => queue.SubscribedAsync(start.Stream, start)));
        }
    }
}
