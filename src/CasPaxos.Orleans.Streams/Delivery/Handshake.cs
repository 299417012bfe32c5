using Orleans.Streams;

namespace CasPaxos.Orleans.Streaming;

/// <summary>Where a consumer wants to continue.</summary>
/// <param name="Original">Orleans' form of it, which the consumer expects back with the next delivery.</param>
/// <param name="Token">Null for the earliest or the latest event.</param>
/// <param name="IsAfter">True if the consumer has the event of an application's token.</param>
/// <param name="IsEarliest">True for the oldest retained event.</param>
internal sealed record Answer(object? Original, StreamSequenceToken? Token, bool IsAfter, bool IsEarliest)
{
    public static Answer Earliest { get; } = new(null, null, IsAfter: false, IsEarliest: true);

    /// <summary>The place of an agent's own token changes with the checkpoint, so it equals no other.</summary>
    public bool HasPlaceOf(Answer? other) => other is not null && Token is not QueueToken
        && (IsEarliest, IsAfter, Token?.SequenceNumber, Token?.EventIndex)
        == (other.IsEarliest, other.IsAfter, other.Token?.SequenceNumber, other.Token?.EventIndex);
}

/// <summary>
/// Tells a new cursor whose it is, and where it begins. The agent gets only a token that leads here. It would read
/// nothing from its queue while it waits for a consumer, and would compare tokens of different histories.
/// </summary>
/// <remarks>
/// A call activates a grain. So a grain is asked only when its cursor has an event, or when it is known to be active
/// and the queue lacks its token (S10).
/// </remarks>
internal sealed class Handshake(Guid subscription)
{
    /// <summary>
    /// A subscription that is owed the stored events waits so long for its start. None comes if its activation has
    /// failed or its silo has died, and the events would be trimmed if it waited for the stream's next one.
    /// </summary>
    public static readonly TimeSpan AnnouncementMax = TimeSpan.FromMinutes(1);

    /// <summary>For so long, a replay waits for a grain that is still busy after it has subscribed.</summary>
    private static readonly TimeSpan BusyMax = TimeSpan.FromMinutes(5);

    /// <summary>The start that the grain had when it subscribed. A later activation may have forgotten it.</summary>
    private Answer? _announced;
    private bool _isActive;
    private bool _hasGap;

    public Guid Subscription => subscription;

    /// <summary>The grain or client that has the subscription.</summary>
    public GrainId Consumer { get; set; }

    public bool IsGrain { get; set; }

    /// <summary>True while a grain's cursor looks for an event, and the grain has not been asked.</summary>
    public bool IsSearching { get; private set; }

    public bool HasAsked { get; private set; }

    /// <summary>False while nobody has said where a grain begins. Its cursor may then have to go back.</summary>
    public bool KnowsStart => !IsSearching || _announced is not null;

    /// <summary>Asks the consumer for its place. Null if it has named that by refusing a batch.</summary>
    public Func<Task<Answer?>>? Ask { get; init; }

    /// <summary>The cursor whose batch the consumer has refused.</summary>
    public StreamCursor? Refused { get; set; }

    /// <summary>The next index to read, and the time, when the agent learnt of the subscriber.</summary>
    public (long Index, long Timestamp) Began { get; init; }

    /// <summary>False for an implicit subscription, which has always existed.</summary>
    public bool MayBeNew { get; init; }

    /// <summary>True while <see cref="NewSubscriptions"/> has a mark for it.</summary>
    public bool IsNew { get; set; }

    /// <summary>The answer that the cursor has followed.</summary>
    public Answer? Answer { get; set; }

    /// <summary>True once a delivery has returned. The agent then has a token that the consumer knows.</summary>
    public bool IsOver { get; set; }

    /// <summary>Returns the token for the cursor that follows a consumer's refusal of a batch.</summary>
    public static QueueToken Redirect(StreamCursor refused, Answer answer) => new Handshake(refused.Subscription)
    {
        Consumer = refused.Handshake?.Consumer ?? default,
        Refused = refused,
        Answer = answer,
        IsNew = refused.Handshake is { IsNew: true },
        HasAsked = true,
    }.ToToken();

    /// <summary>A token below all others, so that the agent skips nothing.</summary>
    public QueueToken ToToken() => new(-2, 0, TokenKind.Arrived) { Handshake = this };

    /// <summary>Makes the cursor that follows a refusal.</summary>
    public StreamCursor Succeed(StreamCursor refused)
    {
        Refused = null;
        var successor = new StreamCursor(refused.Cache, refused.Stream, refused.Place, this);
        if (refused.IsDropped)
        {
            successor.Dispose(); // The agent has forgotten the consumer, and would never wake or drop this one.
        }

        successor.Follow(Answer);
        return successor;
    }

    /// <summary>Gives a cursor its place. Runs on the scheduler of the agent, like the methods below.</summary>
    public async Task PlaceAsync(StreamCursor cursor)
    {
        if (!IsGrain)
        {
            await AskAsync(cursor);
            return;
        }

        await ReadMarkAsync(cursor);
        IsSearching = true;
        cursor.Follow(null);
        cursor.Cache.Starts.Apply(cursor);
        if (IsNew && _announced is null)
        {
            await Task.Delay(AnnouncementMax, cursor.Cache.Time);
            if (_announced is null && IsSearching && !cursor.IsDropped)
            {
                Expect(cursor, Answer.Earliest, isActive: false);
            }
        }
    }

    /// <summary>Keeps the start that the grain has announced. A searching cursor looks for events from there.</summary>
    public void Expect(StreamCursor cursor, Answer start, bool isActive)
    {
        if (_announced is null && IsSearching)
        {
            var place = start.IsEarliest ? new Position(cursor.Cache.Numbering.Earliest, 0)
                : start.Token is { } token ? cursor.Cache.StartOf(cursor.Stream.Id, token, start.IsAfter)
                : cursor.Place;
            _hasGap = place.Index > cursor.Cache.End;
            cursor.Search(start, place);
        }

        (_announced, _isActive) = (start, _isActive || isActive);
        if (_hasGap)
        {
            NoteGap(cursor);
        }
    }

    /// <summary>The queue lacks the announced token. A grain that is not active hears of it with its event.</summary>
    public void NoteGap(StreamCursor cursor)
    {
        _hasGap = true;
        if (_isActive)
        {
            TryBeginAsking(cursor);
        }
    }

    /// <summary>Holds the cursor until the grain has named its place. False if it was asked before.</summary>
    public bool TryBeginAsking(StreamCursor cursor)
    {
        if (!IsSearching)
        {
            return false;
        }

        (IsSearching, cursor.IsPlaced) = (false, false);
        _ = Detached.Start(() => AskAsync(cursor));
        return true;
    }

    private async Task AskAsync(StreamCursor cursor)
    {
        var (cache, began) = (cursor.Cache, cursor.Cache.Time.GetTimestamp());
        HasAsked = true;
        var (hasAnswered, answer) = await TryAskAsync(cursor, BusyMax);
        await (IsGrain ? Task.CompletedTask : ReadMarkAsync(cursor));
        cursor.Follow(answer ?? _announced ?? (IsNew ? Answer.Earliest : null));

        // A delivery learns the place too. But a replay must not wait for the stream's next event.
        while (!hasAnswered && cursor.IsUnused && cache.Time.GetElapsedTime(began) < 2 * cache.ClientPatience)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), cache.Time);
            (hasAnswered, answer) = cursor.IsUnused ? await TryAskAsync(cursor, TimeSpan.Zero) : default;
            if (answer is not null && cursor.IsUnused)
            {
                cursor.Follow(answer);
            }
        }
    }

    private Task ReadMarkAsync(StreamCursor cursor) => MayBeNew && cursor.Cache.Host.NewSubscriptions is { } marks
        ? cursor.RetryAsync(async () => IsNew = await marks.ContainsAsync(subscription))
        : Task.CompletedTask;

    private async Task<(bool HasAnswered, Answer? Answer)> TryAskAsync(StreamCursor cursor, TimeSpan busyMax)
    {
        var (time, began) = (cursor.Cache.Time, cursor.Cache.Time.GetTimestamp());
        while (true)
        {
            try
            {
                return cursor.Cache.Absent.Of(cursor) == Attendance.Present ? (true, await Ask!()) : (false, null);
            }
            catch (TimeoutException)
                when (_announced is not null && !cursor.IsDropped && time.GetElapsedTime(began) < busyMax)
            {
                // Deliveries would time out too, and become dead letters. The start may have come during the call.
                await Task.Delay(TimeSpan.FromSeconds(1), time);
            }
            catch (Exception)
            {
                // Deliveries to this consumer fail in the same way, and those are logged and end in dead letters.
                return (false, null);
            }
        }
    }
}
