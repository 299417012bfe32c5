using Microsoft.Extensions.Logging;
using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>Stands in for the code that the generator of log messages writes.</summary>
internal sealed partial class StuckReporter
{
    private partial void LogStuck(string consumer, string stream, string provider, string id, string reason) =>
        Write(consumer, stream, provider, id, reason);

    private partial void LogDropped(ConsumerRequest request, string id, string provider) =>
        Write(request, id, provider);

    private partial void LogFailed(LogLevel level, QueueName queue, string problem) =>
        Write(level, queue, problem);

    private void Write(params object[] values) =>
        logger.Log(LogLevel.Warning, default, values, null, static (all, _) => string.Join(' ', all));
}

internal static class EventBatchTokens
{
    public static StreamSequenceToken TokenBefore(this EventBatch batch, long index) =>
        new QueueToken(batch.Delivery.Cursor.Cache.Numbering.NumberOf(index) - 1, int.MaxValue, TokenKind.Replayed);
}
