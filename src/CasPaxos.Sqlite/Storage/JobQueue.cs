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

    private readonly Queue<StoreJob> _waiting = new(); // Also the lock for this queue, _bytes and _ended.
    private readonly HashSet<RegisterKey> _passed = [];
    private long _bytes;
    private bool _ended;
    private double _requests; // In the latest groups, on average.

    /// <summary>Adds a job, or lets it fail.</summary>
    public void Add(StoreJob job)
    {
        lock (_waiting)
        {
            if (FindRefusal(job) is { } refusal)
            {
                job.Fail(new StoreException(refusal));
                return;
            }

            _waiting.Enqueue(job);
            _bytes += job.Bytes;
            Monitor.Pulse(_waiting);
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
        lock (_waiting)
        {
            while (_waiting.Count == 0)
            {
                if (_ended)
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

        lock (_waiting)
        {
            var bytes = 0L;
            while (group.Count < GroupMax && bytes < memory.Group && _waiting.TryDequeue(out var job))
            {
                group.Add(job);
                bytes += job.Bytes;
            }

            _bytes -= bytes;
        }

        _requests += (group.Sum(static job => job.Batch.Count) - _requests) / 10;
        PutPromisesFirst(group);
        return true;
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
