using CasPaxos.Logs;
using static System.FormattableString;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Stores the checkpoint of a queue, trims below it, and keeps its dead letters. It writes only if something has
/// changed. Used only on the scheduler of its grain.
/// </summary>
internal sealed class QueueKeeper(StreamHost host, StoredQueue opened, QueueLog log)
{
    /// <summary>Retention waits for an excess of this fraction, since finding the place takes several reads.</summary>
    private const int Slack = 16;

    /// <summary>An interrupted import never ends.</summary>
    private static readonly TimeSpan ImportTime = TimeSpan.FromHours(1);

    private readonly QueueFamily _family = new(host.Logs);
    private readonly long _openedAt = host.Time.GetTimestamp();
    private StoredQueue _stored = opened;
    private string? _handledRequest;
    private bool _hasCounted;
    private bool _hasAgent;
    private long _passedOffset = opened.DeliveredOffset;
    private Dictionary<StreamId, long> _behind = [];
    private int _burials;

    /// <summary>The offset from which heirs keep entries that retention would delete.</summary>
    private long _inheritedOffset = long.MaxValue;
    private long _sizeCheckedAt = -1;
    private (long Index, DateTimeOffset Time)? _oldest;
    private (long Next, long At)? _known;

    public QueueProgress Progress { get; private set; } = StoredProgress.Read(opened);

    public long DeliveredOffset { get; private set; } = opened.DeliveredOffset;

    public int DeadLetters { get; private set; } = opened.DeadLetters;

    /// <summary>The undelivered bytes that count for every stream.</summary>
    private long SharedBacklog => log.FutureOffset - _passedOffset;

    /// <summary>Call it once, before anything else.</summary>
    public Task OpenAsync() => TakeAsync(Progress);

    public async Task AdvanceAsync(QueueProgress progress)
    {
        // An agent may still report on a log that was replaced.
        if (progress.Numbering == log.Numbering.Text
            && progress.Delivered >= Progress.Delivered
            && Math.Max(progress.Delivered, progress.Passed) <= log.State.Next)
        {
            await TakeAsync(progress);
            _hasAgent = true;
        }
    }

    /// <summary>Says why there is no room for a record; null if there is.</summary>
    /// <param name="stream">Its stream.</param>
    /// <param name="bytes">Its size.</param>
    /// <param name="admitted">The size of the records before it that the log does not know yet.</param>
    public string? FindShortage(StreamId stream, int bytes, long admitted)
    {
        var (backlogMax, heldMax) = (host.Options.BacklogBytesMax, host.Options.HeldBytesMax);
        var backlog = SharedBacklog + admitted + _behind.GetValueOrDefault(stream);
        var held = log.FutureOffset - Math.Min(DeliveredOffset, _inheritedOffset) + admitted;
        return backlog > 0 && backlog + bytes > backlogMax
            ? Invariant($"its backlog is {backlog:N0} bytes, and the limit is {backlogMax:N0}. Try again when its ") +
                $"consumers have caught up, or raise {nameof(CasPaxosStreamOptions.BacklogBytesMax)}."
            : held > backlog && held + bytes > Math.Max(heldMax, backlogMax)
            ? Invariant($"a consumer that is behind keeps {held:N0} bytes from being deleted, ") +
                Invariant($"and the limit is {heldMax:N0}. ") +
                $"Repair or move that consumer, or raise {nameof(CasPaxosStreamOptions.HeldBytesMax)}."
            : null;
    }

    public async Task BuryAsync(long number, byte[] record, string consumer, string error)
    {
        var stream = EventRecord.TryRead(record)?.Stream.ToString() ?? "";
        var (_, isNew) = await StoreLetterAsync(
            new LetterName(_stored.Name, number), record, StoredLetter.Describe(stream, consumer, error));
        DeadLetters += isNew ? 1 : 0;
        _burials++;
    }

    /// <summary>Reads the log's state, to learn of requests. False if another writer has replaced this one.</summary>
    public async Task<bool> RefreshAsync(CancellationToken cancellationToken)
    {
        var known = log.State;
        var state = log.Confirm(await log.Log.GetStateAsync(cancellationToken: cancellationToken), known);
        if (log.IsOvertakenIn(state))
        {
            return false;
        }

        _stored = _stored with { Log = state };
        if (!_hasAgent && StoredProgress.Read(_stored) is var stored && stored.Passed <= log.State.Next)
        {
            await TakeAsync(stored); // Another cluster delivers.
        }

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
            if (letter.IsToBeResent && await TryPassOnAsync(letter, cancellationToken))
            {
                continue;
            }

            isFull |= letter.IsToBeResent && SharedBacklog >= host.Options.BacklogBytesMax;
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
            var known = log.State;
            (var state, applied) = await log.Log.SetMetadataAsync(
                metadata, _stored.Log.MetadataETag, cancellationToken);
            _stored = _stored with { Log = log.Confirm(state, known) };
        }

        bool Differs(Dictionary<string, string> metadata) =>
            metadata.Count != _stored.Log.Metadata.Count || metadata.Except(_stored.Log.Metadata).Any();
    }

    /// <summary>Deletes what retention no longer covers, but nothing that it or an heir has to deliver.</summary>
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

        // An entry is at least as old as this keeper has known it, even if a wrong clock has dated it in the future.
        if (_known is { } known && host.Time.GetElapsedTime(known.At) > options.RetentionAge)
        {
            (before, _known) = (Math.Max(before, known.Next), null);
        }

        _known ??= (delivered, host.Time.GetTimestamp());
        var due = Math.Min(before, delivered);
        before = await LimitTrimAsync(due, cancellationToken);
        if (before > state.First)
        {
            state = await log.Log.TrimAsync(state, before, cancellationToken);
            _stored = _stored with { Log = state };
            log.Forget(state.First, all: true);
        }

        _sizeCheckedAt = before < due ? -1 : delivered;
    }

    private async Task<long> LimitTrimAsync(long due, CancellationToken cancellationToken)
    {
        var queue = _stored;
        if (due <= queue.Log.First || !Array.Exists(queue.Splits, split => queue.KeepsBelow(split.End.Index)))
        {
            _inheritedOffset = long.MaxValue;
            return due;
        }

        // An import replaces this log before those of its heirs, which then need older entries than they do now.
        if (host.Time.GetElapsedTime(_openedAt) < ImportTime && (await host.FindLastImportAsync()).IsRunning)
        {
            return queue.Log.First;
        }

        var needed = await _family.FindNeededAsync(queue, cancellationToken);
        _inheritedOffset = needed.Index < due ? Math.Max(needed.Offset, queue.Log.FirstOffset) : long.MaxValue;
        return Math.Min(due, needed.Index);
    }

    /// <summary>Moves a letter to the heir that has its stream, if one does. This queue would not deliver it.</summary>
    private async Task<bool> TryPassOnAsync(StoredLetter letter, CancellationToken cancellationToken)
    {
        if (log.Splits.Length == 0
            || (await host.Catalog.ReadAsync(letter.Name, cancellationToken))?.ToArray() is not { } record
            || EventRecord.TryRead(record) is not { } read
            || SplitRules.FindHeir(read.Stream, _stored.Name.Number, log.Splits) is not { } heir)
        {
            return false;
        }

        var name = letter.Name with { Queue = _stored.Name with { Number = heir } };
        (name, _) = await StoreLetterAsync(name, record, letter.Log.Metadata);
        await host.Catalog.ResendOneAsync(name, cancellationToken);
        await host.Logs.GetLog(letter.Log.Name).DeleteAsync(cancellationToken: cancellationToken);
        return true;
    }

    private async Task<(LetterName Name, bool IsNew)> StoreLetterAsync(
        LetterName name, byte[] record, IReadOnlyDictionary<string, string> metadata)
    {
        // A restore can leave a letter under a number that is given out again.
        for (; ; name = name with { Index = name.Index + 1 })
        {
            var letter = host.Logs.GetLog(name.Log);
            await letter.CreateAsync(metadata);
            var result = await letter.AppendAsync(new LogBatch(record), expectedIndex: 0);
            if (result.Applied || (await host.Catalog.ReadAsync(name, default))?.Span.SequenceEqual(record) == true)
            {
                return (name, result.Applied);
            }
        }
    }

    private async Task TakeAsync(QueueProgress progress)
    {
        var passed = Math.Max(progress.Passed, progress.Delivered);
        var offset = progress.Delivered <= Progress.Delivered
            ? DeliveredOffset
            : await log.FindOffsetAsync(progress.Delivered);
        var passedOffset = passed == progress.Delivered ? offset : await log.FindOffsetAsync(passed);
        if (progress.Delivered >= Progress.Delivered)
        {
            Progress = progress with { Passed = passed, Queues = log.Queues, Numbering = log.Numbering.Text };
            (DeliveredOffset, _passedOffset) = (offset, passedOffset);
            _behind = progress.Behind.ToDictionary(static lag => lag.Stream, static lag => lag.Bytes);
            log.Forget(passed, all: false);
        }
    }

    private Dictionary<string, string> Describe()
    {
        var metadata = new Dictionary<string, string>(_stored.Log.Metadata);
        if (Progress.Delivered > _stored.Delivered)
        {
            metadata[StoredQueue.DeliveredKey] = StoredQueue.Text(Progress.Delivered);
            metadata[StoredQueue.DeliveredOffsetKey] = StoredQueue.Text(DeliveredOffset);
        }

        if (_hasAgent && Progress.Delivered >= _stored.Delivered)
        {
            var (replays, passed) = StoredProgress.Write(Progress);
            Set(StoredQueue.ReplaysKey, replays);
            Set(StoredProgress.PassedKey, passed);
        }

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
}
