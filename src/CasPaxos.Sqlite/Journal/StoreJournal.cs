using CasPaxos.Copies;
using CasPaxos.Registers.Copies;

namespace CasPaxos.Sqlite.Journal;

/// <summary>
/// Names the keys that the store has changed since one of its commits (rule 43). Any thread may read it, and only the
/// writer changes it.
/// </summary>
/// <remarks>
/// The newest changes are the tail, which is in memory. It is durable all the same, because the table of recent rows
/// has these commits, and the next opening reads them from there. The tail becomes a stored block when it is large, and
/// before those commits leave that table. So the journal needs no commit of its own.
/// </remarks>
/// <param name="stored">The end of the stored blocks.</param>
/// <param name="bytesMin">How much of the journal to keep, however small the store is.</param>
internal sealed class StoreJournal(JournalEnd stored, long bytesMin)
{
    private const int BlockBytes = 64 * 1024;

    private readonly Lock _gate = new();
    private readonly Dictionary<RegisterKey, (long Commit, Ballot Accepted)> _tail = [];
    private JournalEnd _stored = stored;
    private JournalEnd? _storing;
    private long _last = stored.Commit;
    private int _tailBytes;

    /// <summary>The number of the latest commit with changes. Only for the writer.</summary>
    public long LastCommit => _last;

    /// <summary>Adds the changes of a commit that is durable.</summary>
    public void Add(long commit, IEnumerable<CopiedRow> changes)
    {
        lock (_gate)
        {
            if (commit <= _stored.Commit)
            {
                return; // An opening finds such commits among the recent rows.
            }

            _last = commit;
            foreach (var (key, accepted, _) in changes)
            {
                var known = _tail.Count;
                _tail[key] = (commit, accepted);
                _tailBytes += _tail.Count > known ? JournalBlock.BytesOf(key) : 0;
            }
        }
    }

    /// <summary>Writes the tail in the open transaction, if it is large or has commits that must leave.</summary>
    /// <param name="table">The table, on the writer's connection.</param>
    /// <param name="leaving">The transaction removes the recent rows up to this commit; 0 for none.</param>
    public void Store(JournalTable table, long leaving)
    {
        if (_storing is null && _last > _stored.Commit && (_tailBytes >= BlockBytes || leaving > _stored.Commit))
        {
            // Readers look the rows up in this order.
            _storing = table.Add(_stored, _last, [.. ReadTail(after: 0).OrderBy(static row => row.Key)], bytesMin);
        }
    }

    /// <summary>Call it after the commit, and before its changes are added.</summary>
    public void Commit()
    {
        if (_storing is { } end)
        {
            lock (_gate)
            {
                _tail.Clear();
                (_stored, _storing, _tailBytes) = (end, null, 0);
            }
        }
    }

    public void RollBack() => _storing = null;

    /// <summary>Returns the next page; null if it is in the table.</summary>
    public JournalPage? TryRead(long? position)
    {
        lock (_gate)
        {
            return position is not { } known || known > _last ? new JournalPage(Changes: null, _last)
                : known >= _stored.Commit ? new JournalPage([.. ReadTail(known)], _last)
                : null;
        }
    }

    /// <summary>Returns the next page from the table.</summary>
    public JournalPage Read(JournalTable table, long position)
    {
        var block = table.ReadAfter(position);
        lock (_gate)
        {
            // A page from the table is never the last one, because the tail follows it.
            return block is var (changes, end)
                ? new JournalPage(changes, end.Commit, Math.Max(1, _stored.Changes - end.Changes + _tail.Count))
                : new JournalPage(Changes: null, _last);
        }
    }

    private IEnumerable<CopiedRow> ReadTail(long after) => _tail.Where(change => change.Value.Commit > after)
        .Select(static change => new CopiedRow(change.Key, change.Value.Accepted));
}
