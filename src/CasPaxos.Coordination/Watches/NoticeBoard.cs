using CasPaxos.Acceptors;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Coordination.Watches;

/// <summary>An acceptor has accepted a version of a register. That does not mean that it is chosen.</summary>
internal readonly record struct Notice(RegisterKey Key, long Version);

/// <summary>The notices that a subscriber wants. Its size does not depend on the number of keys.</summary>
/// <param name="Buckets">One bit for each bucket of keys.</param>
/// <param name="Prefixes">All keys that begin with one of these.</param>
internal sealed record NoticeFilter(byte[] Buckets, string[] Prefixes)
{
    public const int BucketCount = 8192;

    /// <summary>Hashes with FNV-1a, because the hash codes of strings differ between processes.</summary>
    public static int BucketOf(string key) => (int)(
        (key.Aggregate(2166136261, static (hash, letter) => unchecked((hash ^ letter) * 16777619)) >> 8) % BucketCount);

    public bool Matches(Notice notice) =>
        (BucketOf(notice.Key.Text) is var bucket && (Buckets[bucket / 8] & (1 << (bucket % 8))) != 0)
        || Array.Exists(Prefixes, prefix => notice.Key.Text.StartsWith(prefix, StringComparison.Ordinal));
}

/// <summary>The recent notices of one acceptor. It keeps none while nobody asks. Safe for concurrent use.</summary>
internal sealed class NoticeBoard(TimeProvider time)
{
    /// <summary>The longest time for which a subscriber gets no answer.</summary>
    public static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private RecentItems<Notice>? _notices;
    private long _polledAt;

    /// <summary>Posts the accepts of a batch, after its replies are durable.</summary>
    public void Post(IReadOnlyList<AcceptorCall> calls, IReadOnlyList<AcceptorReply> replies)
    {
        lock (_gate)
        {
            _notices = time.GetElapsedTime(_polledAt) < 10 * Heartbeat ? _notices : null;
            for (var i = 0; _notices is not null && i < calls.Count; i++)
            {
                if (replies[i] is AcceptorReply.Accepted && calls[i] is (var key, AcceptorRequest.Accept accept))
                {
                    _notices.Add(new Notice(key, VersionOf(accept)), key.Text.Length);
                }
            }
        }
    }

    /// <summary>Returns the notices since a cursor. If there are none, it can wait until the next heartbeat.</summary>
    public Task<ItemPage<Notice>> PollAsync(Cursor cursor, NoticeFilter filter, bool waits)
    {
        lock (_gate)
        {
            _polledAt = time.GetTimestamp();
            _notices ??= new RecentItems<Notice>(time);
            return _notices.PollAsync(cursor, filter.Matches, waits ? Heartbeat : default, CancellationToken.None);
        }
    }

    /// <summary>Answers all subscribers with a gap.</summary>
    public void Interrupt() => Volatile.Read(ref _notices)?.Interrupt();

    private static long VersionOf(AcceptorRequest.Accept accept)
    {
        try
        {
            return RecordCodec.DecodeHead(accept.Value.Span).Version;
        }
        catch (RecordFormatException)
        {
            return 0; // Acceptors store records of any format. The periodic read finds this one.
        }
    }
}
