using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Reading;

/// <summary>Chooses the rows that are fetched for the writer of a store. Safe for concurrent use.</summary>
internal sealed class WriterPrefetch(Prefetcher prefetcher, RecentRows recent, JobQueue jobs)
{
    /// <summary>So many rows are fetched ahead of their move into the table.</summary>
    private const int MovesAhead = 256;

    /// <summary>That lead grows slowly, because users would wait behind many reads at once.</summary>
    private const int LeadStep = 4;

    /// <summary>The ids of entries are consecutive only within one opening of the store.</summary>
    private const int EntriesMax = 8192;

    /// <summary>
    /// The hashes of the latest keys. An accept usually follows its prepare, and must not wait behind cold rows again.
    /// </summary>
    private readonly int[] _latest = new int[2048];

    private (long Generation, int End, int Lead) _moves;
    private long _fetchedEntry;

    public bool IsNeeded => prefetcher.IsNeeded;

    /// <summary>Queues a job. The writer passes it over until its rows are fetched.</summary>
    public void Add(StoreJob job)
    {
        var keys = prefetcher.IsNeeded ? job.Keys.Where(MayBeCold).ToList() : null;
        var waits = job.IsHeld = keys is { Count: > 0 };
        if (jobs.Add(job) && waits)
        {
            Action<List<RegisterKey>, Action> fetch = job is BatchJob ? prefetcher.Fetch : prefetcher.FetchForBulk;
            fetch(keys!, () => jobs.Release(job));
        }
    }

    /// <summary>Fetches the rows that the next moves will replace. Only the writer calls it.</summary>
    public void LookAhead(StoreTransaction transaction)
    {
        if (prefetcher.IsNeeded && transaction.MovesSoon && transaction.Unmoved is { Count: > 0 } rows)
        {
            var (_, fetched, lead) = _moves.Generation == recent.Generation ? _moves : default;
            lead = Math.Min(lead + LeadStep, MovesAhead);
            var (first, end) = (Math.Max(0, fetched - rows.Offset), Math.Min(rows.Count, lead));
            _moves = (recent.Generation, rows.Offset + end, lead);
            prefetcher.Fetch([.. rows[first..end].Select(static row => row.Key)], static () => { });
            FetchEntries(transaction.OldEntries, moved: (double)rows.Offset / (rows.Offset + rows.Count));
        }
    }

    /// <summary>
    /// The last move removes the entries of its generation, and SQLite reads all their pages for that. So they are
    /// fetched bit by bit, from 80 to 98 % of the moves.
    /// </summary>
    private void FetchEntries((long After, long Through) entries, double moved)
    {
        var count = Math.Min(entries.Through - entries.After, EntriesMax);
        var first = 1 + Math.Max(_fetchedEntry, entries.Through - count);
        _fetchedEntry = entries.Through - (long)(count * Math.Clamp((0.98 - moved) / 0.18, 0, 1));
        prefetcher.FetchInBackground(
            (int)Math.Max(0, _fetchedEntry - first + 1),
            (session, index) => session.Recent.Touch(first + index));
    }

    private bool MayBeCold(RegisterKey key) => !recent.TryFind(key, out _) && key.GetHashCode() is var hash
        && Interlocked.Exchange(ref _latest[(uint)hash % _latest.Length], hash) != hash;
}
