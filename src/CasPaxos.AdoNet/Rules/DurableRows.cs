using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.AdoNet;

/// <summary>
/// The ballots of the rows that this process has lately seen on disk, within one generation of the head. They save the
/// read before an accept, and the flush after a read. No answer rests on them alone: the database compares each stamp
/// (rule 2). Safe for concurrent use.
/// </summary>
internal sealed class DurableRows
{
    /// <summary>The memory of each of the two halves. The older half is dropped when the younger one is full.</summary>
    private const int HalfBytesMax = 4 * 1024 * 1024;

    private const int EntryBytes = 160;

    private readonly Lock _gate = new();
    private Dictionary<RegisterKey, Entry> _young = [];
    private Dictionary<RegisterKey, Entry> _old = [];
    private int _youngBytes;
    private Head? _head;

    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _young.Count + _old.Count;
            }
        }
    }

    /// <summary>Records that a head and these rows are on disk.</summary>
    public void Add(Head head, IEnumerable<StoredRow> rows)
    {
        lock (_gate)
        {
            if (head.Generation != _head?.Generation)
            {
                // A row may have been erased, and its stamps begin at 1 again.
                (_young, _old, _youngBytes) = ([], [], 0);
            }

            _head = head;
            foreach (var (key, stamp, row) in rows.Where(static one => !ReferenceEquals(one.Row, AcceptorRow.Lost)))
            {
                if (_youngBytes > HalfBytesMax)
                {
                    (_young, _old, _youngBytes) = ([], _young, 0);
                }

                _youngBytes += _young.ContainsKey(key) ? 0 : EntryBytes + (key.Text.Length * sizeof(char));
                _young[key] = new(stamp, row.Promised, row.Accepted);
            }
        }
    }

    /// <summary>True if the head and all rows of a read are known to be on disk.</summary>
    public bool Cover(TableRows read)
    {
        lock (_gate)
        {
            return read.Head.Generation == _head?.Generation
                && read.Rows.All(row => Find(row.Key)?.Stamp == row.Stamp);
        }
    }

    /// <summary>
    /// Returns what a read for these calls would probably find, without the values. Null unless all calls are accepts
    /// for known rows, because only an accept does not depend on the old value.
    /// </summary>
    public TableRows? Guess(IReadOnlyList<AcceptorCall> calls)
    {
        lock (_gate)
        {
            if (_head is not { State.Hold: null } head)
            {
                return null;
            }

            var rows = new Dictionary<RegisterKey, StoredRow>(calls.Count);
            foreach (var (key, request) in calls)
            {
                if (request is not AcceptorRequest.Accept || Find(key) is not { } entry)
                {
                    return null;
                }

                rows[key] = new(key, entry.Stamp, new(entry.Promised, entry.Accepted, default));
            }

            return new(head, [.. rows.Values]);
        }
    }

    private Entry? Find(RegisterKey key) =>
        _young.TryGetValue(key, out var entry) || _old.TryGetValue(key, out entry) ? entry : null;

    private readonly record struct Entry(long Stamp, Ballot Promised, Ballot Accepted);
}
