namespace CasPaxos.Sqlite.Storage;

/// <summary>The jobs that wait for the writer of a store. Any thread may add one, and the writer takes them.</summary>
/// <param name="waitingMax">The greatest number of waiting jobs. Further ones are refused.</param>
/// <param name="memory">Limits the bytes that wait, and those of a group.</param>
internal sealed class JobQueue(int waitingMax, StoreMemory memory)
{
    /// <summary>The greatest number of jobs in one transaction.</summary>
    private const int GroupMax = 512;

    /// <summary>Groups with more requests than this show that many callers are at work.</summary>
    private const int BusyRequests = 2;

    private readonly List<StoreJob> _waiting = []; // Also the lock for this list, _bytes, _hasNews and _ended.
    private readonly HashSet<RegisterKey> _passed = [];
    private long _bytes;
    private bool _hasNews; // True if a job may be ready.
    private bool _ended;
    private double _requests; // In the latest groups, on average.

    /// <summary>Adds a job, or lets it fail.</summary>
    /// <returns>False if it has failed.</returns>
    public bool Add(StoreJob job)
    {
        lock (_waiting)
        {
            if (FindRefusal(job) is { } refusal)
            {
                job.Fail(new StoreException(refusal));
                return false;
            }

            _waiting.Add(job);
            _bytes += job.Bytes;
            if (!job.IsHeld)
            {
                Wake();
            }

            return true;
        }
    }

    /// <summary>Lets the writer take a job that was held.</summary>
    public void Release(StoreJob job)
    {
        lock (_waiting)
        {
            job.IsHeld = false;
            Wake();
        }
    }

    /// <summary>Refuses all further jobs.</summary>
    public void End()
    {
        lock (_waiting)
        {
            _ended = true;
            Monitor.Pulse(_waiting);
        }
    }

    /// <summary>Waits for jobs, and takes those of the next transaction, in the order in which to run them.</summary>
    /// <returns>False after the last job.</returns>
    public bool Take(List<StoreJob> group)
    {
        while (group.Count == 0)
        {
            if (!WaitForNews())
            {
                return false;
            }

            TakeReady(group);
        }

        _requests += (group.Sum(static job => job.Batch.Count) - _requests) / 10;
        PutPromisesFirst(group);
        return true;
    }

    private void Wake()
    {
        _hasNews = true;
        Monitor.Pulse(_waiting);
    }

    private bool WaitForNews()
    {
        lock (_waiting)
        {
            while (!_hasNews)
            {
                if (_ended && _waiting.Count == 0)
                {
                    return false;
                }

                Monitor.Wait(_waiting);
            }
        }

        // A commit costs much the same for any number of rows. If threads wait for a core, they probably bring more
        // jobs, so they go first. With an idle core, this returns at once.
        if (_requests > BusyRequests)
        {
            Thread.Yield();
            Thread.Yield();
        }

        return true;
    }

    /// <summary>A job passes those that are held, unless they have a key in common (rule D1).</summary>
    private void TakeReady(List<StoreJob> group)
    {
        lock (_waiting)
        {
            var (bytes, seen, kept) = (0L, 0, 0);
            while (group.Count < GroupMax && bytes < memory.Group && seen < _waiting.Count)
            {
                var job = _waiting[seen++];
                if (job.IsHeld || (kept > 0 && _passed.Overlaps(job.Keys)))
                {
                    _passed.UnionWith(job.Keys);
                    _waiting[kept++] = job;
                }
                else
                {
                    group.Add(job);
                    bytes += job.Bytes;
                }
            }

            (_hasNews, _bytes) = (seen < _waiting.Count, _bytes - bytes);
            _waiting.RemoveRange(kept, seen - kept);
        }

        _passed.Clear();
    }

    private string? FindRefusal(StoreJob job) =>
        _ended ? "it was closed."
        : _waiting.Count >= waitingMax ? $"{waitingMax} batches already wait for its disk, which is the limit."
        : job.Bytes > 0 && _bytes >= memory.Waiting
            ? $"{_bytes} bytes already wait for its disk, and the memory of this process allows {memory.Waiting}. " +
                "Send fewer large values at once, or give the process more memory."
        : null;

    /// <summary>
    /// Prepares that run before the first write need not wait for the commit. Any order is safe, because all jobs of a
    /// group are still unanswered. But a prepare never passes a job with its key, which it would make fail.
    /// </summary>
    private void PutPromisesFirst(List<StoreJob> group)
    {
        var last = group.FindLastIndex(static job => job.OnlyPromises);
        for (int i = 0, first = 0; i <= last; i++)
        {
            var job = group[i];
            if (job.OnlyPromises && (i == first || !job.Batch.Any(call => _passed.Contains(call.Key))))
            {
                group.RemoveAt(i);
                group.Insert(first++, job);
            }
            else
            {
                _passed.UnionWith(job.Batch.Select(static call => call.Key));
            }
        }

        _passed.Clear();
    }
}
