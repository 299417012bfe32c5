using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Reading;

namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// The only writer of a store, with its own thread. All jobs that arrive during a commit share the next transaction
/// (group commit), so no job waits for a timer. A job completes only when all that it has written or seen is
/// durable (rule 3).
/// </summary>
internal sealed class StoreWriter : IDisposable
{
    private readonly StoreTransaction _transaction;
    private readonly CheckedFiles _files;
    private readonly StoreLog _log;
    private readonly StoreHealth _health;
    private readonly JobQueue _jobs;
    private readonly WriterPrefetch _prefetch;
    private readonly CacheSwitch _cache;
    private readonly Thread _thread;

    /// <summary>Starts the thread.</summary>
    /// <param name="transaction">The writer's own connection. <see cref="Dispose"/> closes it.</param>
    /// <param name="files">Shows whether a failed commit may be durable.</param>
    /// <param name="log">The log, which the writer keeps short.</param>
    /// <param name="jobs">An empty queue.</param>
    /// <param name="health">Whether the store may be used.</param>
    /// <param name="prefetcher">Fetches the rows of jobs from a slow disk.</param>
    /// <param name="cacheBytes">The memory for pages.</param>
    /// <exception cref="StoreException">There is no thread for it.</exception>
    public StoreWriter(
        StoreTransaction transaction,
        CheckedFiles files,
        StoreLog log,
        JobQueue jobs,
        StoreHealth health,
        Prefetcher prefetcher,
        long cacheBytes)
    {
        (_transaction, _files, _log, _health, _jobs) = (transaction, files, log, health, jobs);
        _prefetch = new WriterPrefetch(prefetcher, transaction.Recent, jobs);
        _cache = new CacheSwitch(files, transaction.Connection, cacheBytes);
        _thread = StoreThread.Start("CasPaxos store", Run);
    }

    /// <summary>Runs an action in the next transaction.</summary>
    /// <param name="work">Reads and writes. It must not block, because other callers share the transaction.</param>
    /// <returns>The result of the action, after its writes are durable.</returns>
    /// <exception cref="StoreException">It failed. The exception says whether it may have taken effect.</exception>
    public Task<T> WriteAsync<T>(Func<StoreTransaction, T> work) => RunAsync(new ActionJob<T>(work));

    /// <summary>Runs a job in the next transaction.</summary>
    /// <exception cref="StoreException">It failed. The exception says whether it may have taken effect.</exception>
    public Task<T> RunAsync<T>(StoreJob<T> job)
    {
        Add(job);
        return job.Task;
    }

    /// <summary>Runs a job that reports its own result.</summary>
    public void Add(StoreJob job) => _prefetch.Add(job);

    /// <summary>Finishes all waiting jobs, and closes the connection.</summary>
    public void Dispose()
    {
        _jobs.End();
        _thread.Join();
        _transaction.Dispose();
    }

    private void Run()
    {
        var group = new List<StoreJob>();
        while (_jobs.Take(group))
        {
            if (TryCommit(group) is { } failure)
            {
                StoreTelemetry.Refused();
                group.ForEach(job => job.Fail(failure));
            }
            else
            {
                group.ForEach(static job => job.Complete());
                foreach (var job in group)
                {
                    job.Follow(_transaction);
                }

                _prefetch.LookAhead(_transaction);
                _log.Shorten();
            }

            group.Clear();
        }

        try
        {
            _health.Check();
            if (!_prefetch.IsNeeded) // On a slow disk, the moves take far longer than to read the entries again.
            {
                _transaction.MoveAll();
            }

            _log.Empty(_transaction.Connection); // So that the next process need not recover the log.
        }
        catch (Exception)
        {
            // The next process recovers the log.
        }
    }

    /// <summary>Runs a group of jobs in one transaction.</summary>
    /// <returns>Null if the transaction is durable; otherwise the failure for the callers.</returns>
    private StoreException? TryCommit(List<StoreJob> group)
    {
        long? syncs = null; // To make room is a commit of its own.
        try
        {
            _health.Check();
            _cache.Update(_prefetch.IsNeeded);
            _log.Reserve.Keep();
            _log.MakeRoom(_transaction.Connection);
            syncs = _files.CommitSyncs;
            var waiting = 0;
            foreach (var job in group)
            {
                job.Run(_transaction);
                if (_transaction.IsClean)
                {
                    _transaction.KeepPromises();
                    job.Complete();
                }
                else
                {
                    waiting++;
                }
            }

            _transaction.Commit();
            if (_files.CommitSyncs != syncs)
            {
                StoreTelemetry.Committed(waiting);
            }

            return null;
        }
        catch (Exception failure)
        {
            return Explain(failure, mayBeDurable: _files.CommitSyncs > syncs);
        }
    }

    /// <summary>
    /// Makes the failure for the callers, and cleans up. A commit writes its frames to the log, and then syncs the log.
    /// If a write fails, the last frame is incomplete, so a recovery never applies the transaction. If the sync has
    /// started, the transaction may be durable.
    /// </summary>
    private StoreException Explain(Exception failure, bool mayBeDurable)
    {
        var known = failure as StoreException ?? new StoreException($"it failed: {failure.Message}", failure);
        if (mayBeDurable)
        {
            _health.End($"it is unknown whether a commit became durable ({known.Message})");
        }

        _health.Observe(known);
        try
        {
            _transaction.RollBack();
            if (known.IsFull)
            {
                _log.Empty(_transaction.Connection); // This may free space on the disk.
            }
        }
        catch (Exception)
        {
            // The next transaction fails too, and reports the reason.
        }

        return new StoreException(known.Message, failure) { Code = known.Code, MayHaveTakenEffect = mayBeDurable };
    }
}
