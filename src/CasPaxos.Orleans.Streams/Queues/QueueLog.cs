using CasPaxos.Coordination;
using CasPaxos.Logs;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// The log of a queue, for its exclusive writer. It appends the records of all producers in batches, and keeps the
/// newest ones in memory for the receiver. Used only on the scheduler of its grain.
/// </summary>
internal sealed class QueueLog(
    LogWriter writer, StoredQueue opened, QueueFamily family, Signal changed, TimeProvider time)
{
    /// <summary>
    /// With the lengths of its records, this fits into the four chunks of a reservation. A batch above 128 KiB is
    /// uploaded, which takes more rounds than a smaller one, but writes each byte only once.
    /// </summary>
    public const int BatchBytes = 960 * 1024;

    public const int PageBytes = 1024 * 1024;

    private const int RecentBytesMax = 2 * 1024 * 1024;
    private const int PageCount = 4000;

    private readonly Queue<Waiting> _waiting = [];
    private readonly List<(byte[] Record, long Offset)> _recent = [];
    private readonly Linger _linger = new(time);
    private readonly QueueOrigin? _origin = opened.Origin;
    private long _waitingBytes;
    private bool _isAppending;

    public Log Log => writer.Log;

    /// <summary>The state after the last append. Its first index and its metadata may be outdated.</summary>
    public LogState State { get; private set; } = opened.Log;

    /// <summary>The offset that the log has once the waiting records are appended.</summary>
    public long FutureOffset => State.NextOffset + _waitingBytes;

    /// <summary>Why this writer has ended; null while it works.</summary>
    public Exception? Failure { get; private set; }

    public Numbering Numbering { get; } = QueueHistories.NumberingOf(opened.Log);

    /// <summary>The provider's number of queues after each split of this one. Only an opening adds to them.</summary>
    public int[] Splits { get; } = opened.Counts[1..];

    /// <inheritdoc cref="QueueProgress.Queues"/>
    public int Queues { get; } = opened is { Origin: null, Splits: [] } ? 0 : opened.Queues;

    private long Begin => _origin?.Begin.Index ?? 0;

    private long FirstRecent => State.Next - _recent.Count;

    public Task AppendAsync(IReadOnlyList<byte[]> records)
    {
        if (Failure is not null)
        {
            return Task.FromException(Failure);
        }

        var waiting = new Waiting(records, records.Sum(static record => (long)record.Length));
        _waiting.Enqueue(waiting);
        _waitingBytes += waiting.Bytes;
        _linger.Arrive(records.Count);
        if (!_isAppending)
        {
            _ = Detached.Start(AppendWaitingAsync);
        }

        return waiting.Task;
    }

    /// <summary>True if a state shows that another writer has appended.</summary>
    public bool IsOvertakenIn(LogState state) => !_isAppending && state.Next > State.Next;

    /// <summary>
    /// Returns a state that was read. If the log was deleted or replaced, or has a new origin, this writer ends.
    /// </summary>
    /// <param name="state">What was read.</param>
    /// <param name="known">The value of <see cref="State"/> from before the read.</param>
    public LogState Confirm(LogState? state, LogState known) => state?.Continues(known) == true
        && (opened with { Log = state }).Origin == _origin
        ? state
        : throw (Failure ??= new InvalidOperationException("Its log was deleted or replaced."));

    public async ValueTask<QueuePage> ReadAsync(long from)
    {
        if (await ReadInheritedAsync(from, PageCount) is { } inherited)
        {
            return PageOf(inherited.From.Index, inherited.Records);
        }

        from = Math.Max(from, Begin);
        while (from < FirstRecent)
        {
            try
            {
                return PageOf(from, (await ReadEntriesAsync(from, PageCount)).Select(static one => one.Data.ToArray()));
            }
            catch (LogTrimmedException trimmed)
            {
                from = Math.Max(from + 1, trimmed.First);
            }
        }

        var records = new List<byte[]>();
        for (long index = from, bytes = 0; index < State.Next && bytes < PageBytes; index++)
        {
            records.Add(_recent[(int)(index - FirstRecent)].Record);
            bytes += records[^1].Length;
        }

        return PageOf(from, records);
    }

    /// <summary>Returns the bytes of all entries below a retained index.</summary>
    public async ValueTask<long> FindOffsetAsync(long index) =>
        index < Begin ? (await ReadInheritedAsync(index, 1))?.From.Offset ?? _origin!.Begin.Offset
        : index >= State.Next ? State.NextOffset
        : index >= FirstRecent ? _recent[(int)(index - FirstRecent)].Offset
        : (await ReadEntriesAsync(index, 1))[0].Offset;

    /// <summary>Drops entries below an index from memory: all of them, or those over the limit.</summary>
    public void Forget(long before, bool all)
    {
        // Going down to a half moves the remaining entries less often.
        var keep = all ? 0 : RecentBytesMax / 2;
        if (_recent.Count > 0 && State.NextOffset - _recent[0].Offset > 2 * keep)
        {
            var count = _recent.FindIndex(entry => State.NextOffset - entry.Offset <= keep);
            _recent.RemoveRange(0, (int)Math.Clamp(before - FirstRecent, 0, count < 0 ? _recent.Count : count));
        }
    }

    private QueuePage PageOf(long from, IEnumerable<byte[]> records) =>
        new(from, [.. records], State.Next) { Numbering = Numbering.Text, Queues = Queues };

    private async Task<InheritedPage?> ReadInheritedAsync(long from, int countMax)
    {
        if (_origin is null || from >= Begin)
        {
            return null;
        }

        var known = State;
        var queue = opened with { Log = Confirm(await Log.GetStateAsync(), known) };
        try
        {
            return await family.ReadInheritedAsync(queue, from, countMax);
        }
        catch (InvalidOperationException replaced)
        {
            throw Failure ??= replaced; // The next writer waits for the parent's new split.
        }
    }

    private async Task<IReadOnlyList<LogEntry>> ReadEntriesAsync(long from, int countMax)
    {
        var known = State;
        try
        {
            var page = await Log.ReadPageAsync(from, countMax, PageBytes);
            Confirm(page.State, known);
            return page.Entries;
        }
        catch (LogTrimmedException)
        {
            // Only a trim of this history shows that the entries were delivered.
            Confirm(await Log.GetStateAsync(), known);
            throw;
        }
    }

    private async Task AppendWaitingAsync()
    {
        _isAppending = true;
        var batch = new List<Waiting>();
        try
        {
            while (_waiting.Count > 0)
            {
                var bytes = 0L;
                while (_waiting.TryPeek(out var next) && (batch.Count == 0 || bytes + next.Bytes <= BatchBytes))
                {
                    batch.Add(_waiting.Dequeue());
                    bytes += next.Bytes;
                }

                byte[][] records = [.. batch.SelectMany(static waiting => waiting.Records)];
                var began = time.GetTimestamp();
                await AppendBatchAsync(records);
                _linger.Expect(records.Length, began);
                _waitingBytes -= bytes;
                changed.Raise();
                batch.ForEach(static waiting => waiting.SetResult());
                batch.Clear();
                await (_waitingBytes < BatchBytes ? _linger.WaitAsync() : Task.CompletedTask);
            }
        }
        catch (Exception failure)
        {
            // The batch may still be applied. Only the takeover of the next writer decides that.
            Failure = failure;
            batch.Concat(_waiting).ToList().ForEach(waiting => waiting.SetException(failure));
            _waiting.Clear();
        }
        finally
        {
            _isAppending = false;
        }
    }

    private async Task AppendBatchAsync(byte[][] records)
    {
        var result = await writer.AppendAsync(
            new LogBatch(Array.ConvertAll(records, static record => (ReadOnlyMemory<byte>)record)));
        if (result.Index != State.Next || result.State?.Next != result.Index + records.Length)
        {
            throw new InvalidOperationException("Another writer has appended to its log.");
        }

        var offset = State.NextOffset;
        foreach (var record in records)
        {
            _recent.Add((record, offset));
            offset += record.Length;
        }

        State = result.State;
        Forget(result.Index, all: false);
    }

    private sealed class Waiting(IReadOnlyList<byte[]> records, long bytes)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public IReadOnlyList<byte[]> Records => records;

        public long Bytes => bytes;
    }
}
