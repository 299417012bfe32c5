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
    private const int EntriesMax = 65_536;

    /// <summary>The entries of a generation are fetched in so many parts, of a few pages each.</summary>
    private const int EntryParts = 256;

    /// <summary>An accept usually follows its prepare, and must not wait behind cold rows again.</summary>
    private readonly LatestKeys _latest = new(2048);

    private (long Generation, int End, int Lead) _moves;
    private (long Through, Task Fetched) _entries = (0, Task.CompletedTask);

    public bool IsNeeded => prefetcher.IsNeeded;

    /// <summary>Divides the ids of a generation's entries into ranges for short reads.</summary>
    public static List<(long After, long Through)> PartsOf((long After, long Through) entries)
    {
        var count = Math.Min(entries.Through - entries.After, EntriesMax);
        return [.. Enumerable.Range(0, EntryParts).Select(part => (EndOf(part), EndOf(part + 1)))];

        long EndOf(int parts) => entries.Through - count + (count * parts / EntryParts);
    }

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

    /// <summary>Fetches what the next moves will replace or remove. Only the writer calls it.</summary>
    public void LookAhead(StoreTransaction transaction)
    {
        var mover = transaction.Mover;
        var (isCold, rows, (after, through)) = (prefetcher.IsNeeded, mover.Unmoved, mover.OldEntries);
        if (isCold && mover.MovesSoon && rows.Count > 0)
        {
            var (_, fetched, lead) = _moves.Generation == recent.Generation ? _moves : default;
            lead = Math.Min(lead + LeadStep, MovesAhead);
            var (first, end) = (Math.Max(0, fetched - rows.Offset), Math.Min(rows.Count, lead));
            _moves = (recent.Generation, rows.Offset + end, lead);
            prefetcher.Fetch([.. rows[first..end].Select(static row => row.Key)], static () => { });
        }
        else if (isCold && mover.IsMoving && through > after && through != _entries.Through)
        {
            _entries = (through, FetchEntriesAsync(PartsOf((after, through))));
        }

        transaction.IsCold = isCold;
        mover.KeepsEntries = isCold && !(_entries.Through == through && _entries.Fetched.IsCompleted);
    }

    /// <summary>SQLite reads all pages of the entries that it removes.</summary>
    private Task FetchEntriesAsync(List<(long After, long Through)> parts) => prefetcher.CacheAllAsync(
        parts.Count, (session, part) => session.Recent.Touch(parts[part].After, parts[part].Through));

    private bool MayBeCold(RegisterKey key) => !recent.TryFind(key, out _) && _latest.Add(key);
}
