using System.Text;
using CasPaxos.Coordination;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Silo;

/// <summary>Sends a watch as server-sent events, in a way that suits proxies and the EventSource of browsers.</summary>
internal static class EventStream
{
    /// <summary>Holds the token for watches, because an EventSource cannot send headers.</summary>
    public const string TokenCookie = "caspaxos-token";

    private const string MediaType = "text/event-stream";
    private const string LastEventId = "Last-Event-ID";

    /// <summary>Keeps proxies from closing a quiet watch.</summary>
    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(10);

    /// <summary>Returns where a watch resumes. An EventSource repeats its first address, so the header wins.</summary>
    public static Position? ReadPosition(HttpRequest request) =>
        (request.Headers[LastEventId] is [[_, ..] id, ..] ? id : QueryReader.Text(request, "after")) switch
        {
            null => null,
            var text when Position.TryParse(text, out var position) => position,
            var text => throw new BadRequestException($"'{text}' is not a position. Use the id of an event."),
        };

    /// <summary>
    /// True if the caller acts like an EventSource, which gives up for good after any status but 200. That one always
    /// asks not to be served from a cache.
    /// </summary>
    public static bool NeedsSuccess(HttpRequest request) => CoordinationApi.IsWatch(request)
        && $"{request.Headers.Accept}".Contains(MediaType, StringComparison.OrdinalIgnoreCase)
        && (request.Headers.ContainsKey(LastEventId)
            || $"{request.Headers.CacheControl}".Contains("no-cache", StringComparison.OrdinalIgnoreCase));

    /// <summary>Answers with a stream that has only a comment. The caller then connects again.</summary>
    public static Task PostponeAsync(HttpContext context, string reason) =>
        WriteAsync(context, $": {reason.ReplaceLineEndings(" ")}\n\n", context.RequestAborted);

    /// <param name="context">The request.</param>
    /// <param name="events">The watch.</param>
    /// <param name="withIds">True if the watch can resume.</param>
    /// <param name="mayRead">Asked before each event, because a token can be revoked.</param>
    /// <param name="stop">Also ends a write to a caller that does not read.</param>
    public static async Task SendAsync(
        HttpContext context,
        IAsyncEnumerable<WatchEvent> events,
        bool withIds,
        Func<bool> mayRead,
        CancellationToken stop)
    {
        using var end = new CancellationTokenSource();
        await using var reader = events.GetAsyncEnumerator(end.Token);
        var next = reader.MoveNextAsync().AsTask();
        try
        {
            while (mayRead())
            {
                var hasEvent = next.IsCompleted && await next;
                stop.ThrowIfCancellationRequested(); // A cancelled write would break the connection.
                await WriteAsync(context, hasEvent ? Format(reader.Current, withIds) : ":\n\n", stop);
                next = hasEvent ? reader.MoveNextAsync().AsTask() : next;
                await ((Task)next).WaitAsync(Heartbeat, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        finally
        {
            await end.CancelAsync();
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static Task WriteAsync(HttpContext context, string text, CancellationToken stop)
    {
        var response = context.Response;
        if (!response.HasStarted)
        {
            // Otherwise nginx holds events back until its buffer is full, and so do proxies that compress.
            response.Headers["X-Accel-Buffering"] = "no";
            response.Headers.CacheControl = "no-cache, no-transform";
            response.ContentType = MediaType;

            // In milliseconds. It differs, so that the watchers of a silo that stops do not all return at once.
            text = $"retry: {Random.Shared.Next(500, 1500)}\n\n{text}";
        }

        return response.WriteAsync(text, stop);
    }

    private static string Format(WatchEvent next, bool withId) =>
        (withId && next is WatchEvent.Changed changed ? $"id: {changed.Position}\n" : "") +
        $"data: {Encoding.UTF8.GetString(Documents.Write(next.ToDocument()))}\n";
}
