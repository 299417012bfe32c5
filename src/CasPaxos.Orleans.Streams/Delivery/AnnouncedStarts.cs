using Orleans.Providers.Streams.Common;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Brings the starts that grains have announced together with their cursors, whichever comes first (rule S10). Used
/// only on the scheduler of the pulling agent.
/// </summary>
internal sealed class AnnouncedStarts(QueueCache cache)
{
    /// <summary>A subscription that has ended at once never gets a cursor.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(15);

    private readonly Dictionary<(StreamId Stream, Guid Subscription), SubscriptionStart> _waiting = [];
    private readonly Queue<(long At, StreamId Stream, Guid Subscription)> _arrivals = [];

    public void Take(QueuePage page)
    {
        while (_arrivals.TryPeek(out var oldest) && cache.Time.GetElapsedTime(oldest.At) > WaitMax)
        {
            _waiting.Remove((_arrivals.Dequeue().Stream, oldest.Subscription));
        }

        foreach (var start in page.Starts.OrderBy(static start => start.IsActive))
        {
            _waiting[(start.Stream, start.Subscription)] = start;
            _arrivals.Enqueue((cache.Time.GetTimestamp(), start.Stream, start.Subscription));
        }

        foreach (var stream in page.Starts.Select(static start => start.Stream).Distinct())
        {
            cache.Peek(stream)?.Cursors.ForEach(Apply);
        }
    }

    /// <summary>Gives a cursor the start of its subscription, if there is one. Each start is used only once.</summary>
    public void Apply(StreamCursor cursor)
    {
        if (cursor.IsDropped || cursor.Handshake is not { } handshake || !(handshake.IsSearching || handshake.HasAsked))
        {
            return;
        }

        if (_waiting.Remove((cursor.Stream.Id, handshake.Subscription), out var start))
        {
            var token = start.Number is { } number ? new EventSequenceTokenV2(number, start.Event) : null;
            handshake.Expect(cursor, new Answer(null, token, IsAfter: false, start.IsEarliest), start.IsActive);
        }
        else if (_waiting.ContainsKey((cursor.Stream.Id, Guid.Empty)))
        {
            handshake.TryBeginAsking(cursor);
        }
    }
}
