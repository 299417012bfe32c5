using System.Globalization;
using CasPaxos.Logs;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Stores the checkpoint of a queue, trims below it, and keeps its dead letters. It writes only if something has
/// changed. Used only on the scheduler of its grain.
/// </summary>
internal sealed class QueueKeeper(StreamHost host, StoredQueue opened, QueueLog log)
{
    /// <summary>Each append rewrites the metadata. This is enough for about a hundred replays.</summary>
    private const int ReplayBytesMax = 8 * 1024;

    /// <summary>Retention waits for an excess of this fraction, since finding the place takes several reads.</summary>
    private const int Slack = 16;

    private StoredQueue _stored = opened;
    private string? _handledRequest;
    private bool _hasCounted;
    private int _burials;
    private long _sizeCheckedAt = -1;
    private (long Index, DateTimeOffset Time)? _oldest;

    public QueueProgress Progress { get; private set; } = new(opened.Delivered, ReadReplays(opened.Log));

    public long DeliveredOffset { get; private set; } = opened.DeliveredOffset;

    public int DeadLetters { get; private set; } = opened.DeadLetters;

    public async Task AdvanceAsync(QueueProgress progress)
    {
        if (progress.Delivered >= Progress.Delivered && progress.Delivered <= log.State.Next)
        {
            var offset = progress.Delivered == Progress.Delivered
                ? DeliveredOffset
                : await log.FindOffsetAsync(progress.Delivered);
            if (progress.Delivered >= Progress.Delivered)
            {
                (Progress, DeliveredOffset) = (progress, offset);
                log.Forget(progress.Delivered, all: false);
            }
        }
    }

    public async Task BuryAsync(long index, byte[] record, string consumer, string error)
    {
        var letter = host.Logs.GetLog(new LetterName(_stored.Name, index).Log);
        var stream = EventRecord.TryRead(record)?.Stream.ToString() ?? "";
        await letter.CreateAsync(StoredLetter.Describe(stream, consumer, error));
        var result = await letter.AppendAsync(new LogBatch(record), expectedIndex: 0);
        DeadLetters += result.Applied ? 1 : 0;
        _burials++;
    }

    /// <summary>Reads the log's state, to learn of requests. False if another writer has replaced this one.</summary>
    public async Task<bool> RefreshAsync(CancellationToken cancellationToken)
    {
        if (await log.Log.GetStateAsync(cancellationToken: cancellationToken) is not { } state
            || log.IsOvertakenIn(state))
        {
            return false;
        }

        _stored = _stored with { Log = state };
        return true;
    }

    /// <summary>Publishes the dead letters that are marked, and counts the others.</summary>
    public async Task HandleLettersAsync(CancellationToken cancellationToken)
    {
        var request = _stored.Log.Metadata.GetValueOrDefault(StoredQueue.RequestKey);
        if (_hasCounted && (request is null || request == _handledRequest))
        {
            return;
        }

        var (count, burials, isFull) = (0, _burials, false);
        await foreach (var letter in host.Catalog.ListLettersAsync(_stored.Name.LetterPrefix, cancellationToken))
        {
            isFull |= letter.IsToBeResent && log.FutureOffset - DeliveredOffset >= host.Options.BacklogBytesMax;
            if (!letter.IsToBeResent || isFull)
            {
                count++;
            }
            else if (await host.Catalog.ReadAsync(letter.Name, cancellationToken) is { } record)
            {
                // In this order, a crash repeats the event instead of losing it.
                await log.AppendAsync([record.ToArray()]);
                await host.Logs.GetLog(letter.Log.Name).DeleteAsync(cancellationToken: cancellationToken);
            }
        }

        (DeadLetters, _hasCounted) = (count, burials == _burials);
        _handledRequest = isFull ? null : request;
    }

    /// <summary>Stores the checkpoint, if it has changed.</summary>
    public async Task StoreAsync(CancellationToken cancellationToken)
    {
        for (var applied = false; !applied && Describe() is var metadata && Differs(metadata);)
        {
            (var state, applied) = await log.Log.SetMetadataAsync(
                metadata, _stored.Log.MetadataETag, cancellationToken);
            _stored = _stored with
            {
                Log = state?.Id == _stored.Log.Id ? state : throw new InvalidOperationException("Its log was deleted."),
            };
        }

        bool Differs(Dictionary<string, string> metadata) =>
            metadata.Count != _stored.Log.Metadata.Count || metadata.Except(_stored.Log.Metadata).Any();
    }

    /// <summary>Deletes what retention no longer covers, but nothing from the stored checkpoint on.</summary>
    public async Task TrimAsync(CancellationToken cancellationToken)
    {
        var (state, delivered, options) = (_stored.Log, _stored.Delivered, host.Options);
        var before = state.First;
        if (before >= delivered)
        {
            return;
        }

        if (_stored.DeliveredOffset - state.FirstOffset > options.RetentionBytes && _sizeCheckedAt != delivered)
        {
            var keep = options.RetentionBytes - (options.RetentionBytes / Slack);
            before = await log.Log.FindOffsetAsync(state, _stored.DeliveredOffset - keep, cancellationToken);
        }

        if (_oldest?.Index != state.First)
        {
            var page = await log.Log.ReadPageAsync(state, state.First, 1, cancellationToken: cancellationToken);
            _oldest = (state.First, page.Entries[0].Time);
        }

        var now = host.Time.GetUtcNow();
        if (now - _oldest.Value.Time - (options.RetentionAge / Slack) > options.RetentionAge)
        {
            var young = await log.Log.FindTimeAsync(state, now - options.RetentionAge, cancellationToken);
            before = Math.Max(before, young);
        }

        if (before > state.First)
        {
            state = await log.Log.TrimAsync(state, Math.Min(before, delivered), cancellationToken);
            _stored = _stored with { Log = state };
            log.Forget(state.First, all: true);
        }

        _sizeCheckedAt = delivered;
    }

    private Dictionary<string, string> Describe()
    {
        var metadata = new Dictionary<string, string>(_stored.Log.Metadata);
        if (Progress.Delivered > _stored.Delivered)
        {
            metadata[StoredQueue.DeliveredKey] = StoredQueue.Text(Progress.Delivered);
            metadata[StoredQueue.DeliveredOffsetKey] = StoredQueue.Text(DeliveredOffset);
        }

        var bytes = 0;
        var replays = Progress.Replays
            .Select(static replay => $"{Convert.ToBase64String(replay.Stream.Namespace.Span)}:" +
                $"{Convert.ToBase64String(replay.Stream.Key.Span)}:{StoredQueue.Text(replay.Index)}")
            .Order(StringComparer.Ordinal)
            .TakeWhile(text => (bytes += text.Length) <= ReplayBytesMax);
        Set(StoredQueue.ReplaysKey, string.Join(' ', replays));
        Set(StoredQueue.DeadLettersKey, DeadLetters == 0 ? "" : StoredQueue.Text(DeadLetters));
        if (metadata.GetValueOrDefault(StoredQueue.RequestKey) == _handledRequest)
        {
            metadata.Remove(StoredQueue.RequestKey);
        }

        return metadata;

        void Set(string key, string text)
        {
            if (text.Length > 0)
            {
                metadata[key] = text;
            }
            else
            {
                metadata.Remove(key);
            }
        }
    }

    private static Replay[] ReadReplays(LogState state) =>
    [
        .. state.Metadata.GetValueOrDefault(StoredQueue.ReplaysKey, "")
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(static text => text.Split(':'))
            .Select(static parts => new Replay(
                EventRecord.StreamOf(Convert.FromBase64String(parts[0]), Convert.FromBase64String(parts[1])),
                long.Parse(parts[2], CultureInfo.InvariantCulture))),
    ];
}
