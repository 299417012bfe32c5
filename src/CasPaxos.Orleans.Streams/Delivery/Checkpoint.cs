namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// How far an agent has delivered. Beside the checkpoint of the whole queue, it keeps a second one that passes the
/// streams that are behind. So those add neither to the backlog of others, nor to their repeats after a move.
/// </summary>
internal sealed class Checkpoint(QueueProgress opened)
{
    /// <summary>Each report lists them all, in one message.</summary>
    public const int BehindMax = 250_000;

    /// <summary>The recent times at which the queue was read further, each with the next index.</summary>
    private readonly Queue<(long Timestamp, long Next)> _reads = [];
    private long _read = opened.Delivered;

    /// <summary>The entries below this index were read long ago. A consumer that needs one is late.</summary>
    public long Aged { get; private set; } = long.MinValue;

    public QueueProgress Progress { get; private set; } =
        opened with { Passed = Math.Max(opened.Passed, opened.Delivered) };

    /// <summary>Returns the index below which no consumer of a stream needs an entry, except for a replay.</summary>
    public long SettledOf(StreamId stream) => Math.Max(
        Progress.Delivered,
        Progress.Behind.Where(one => one.Stream == stream).Min(static one => (long?)one.Index) ?? Progress.Passed);

    /// <summary>Raises <see cref="Aged"/>. A slow consumer falls behind without waiting long at any entry.</summary>
    public void Age(long next, TimeProvider time, TimeSpan patience)
    {
        if (next > _read)
        {
            _reads.Enqueue((time.GetTimestamp(), _read = next));
        }

        while (_reads.TryPeek(out var read) && time.GetElapsedTime(read.Timestamp) > patience)
        {
            Aged = _reads.Dequeue().Next;
        }
    }

    /// <summary>Raises both checkpoints.</summary>
    /// <param name="limit">Neither may pass this index.</param>
    /// <param name="waiting">All streams with undelivered entries, and whether each has waited for long.</param>
    public void Advance(long limit, List<(StreamLag Lag, bool IsLate)> waiting)
    {
        var (delivered, passed, late) = (limit, limit, 0);
        foreach (var (lag, isLate) in waiting)
        {
            var isBehind = (isLate || lag.Index < Progress.Passed) && ++late <= BehindMax;
            delivered = Math.Min(delivered, lag.Index);
            passed = isBehind ? passed : Math.Min(passed, lag.Index);
        }

        (delivered, passed) = (Math.Max(delivered, Progress.Delivered), Math.Max(passed, Progress.Passed));
        StreamLag[] behind = [.. waiting.Select(static one => one.Lag).Where(lag => lag.Index < passed)];
        Progress = Progress with
        {
            Delivered = delivered,
            Replays = [.. behind.Where(lag => lag.Index < delivered).Select(lag => new Replay(lag.Stream, lag.Index))],
            Passed = passed,
            Behind = behind,
        };
    }
}
