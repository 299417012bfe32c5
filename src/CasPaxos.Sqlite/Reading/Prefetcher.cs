using System.Diagnostics;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Reading;

/// <summary>
/// Looks rows up on many threads, and discards them. That brings their pages into the page cache, so the one thread
/// that needs the rows does not wait for the disk page by page. No answer depends on it. Safe for concurrent use.
/// </summary>
/// <param name="open">Opens a connection.</param>
/// <param name="isNeeded">Returns true while reads wait for the disk.</param>
/// <param name="patience">A reader's lookup is left out after so long, so an overload builds no backlog.</param>
internal sealed class Prefetcher(Func<StoreSession> open, Func<bool> isNeeded, TimeSpan patience) : IDisposable
{
    /// <summary>Scans have threads of their own, and fewer, so that a user's read waits behind only a few.</summary>
    private const int UserThreads = 16, ScanThreads = 6;

    /// <summary>Hundreds of pages for the writer must not delay scans, nor installs that hold users' keys.</summary>
    private const int WriterThreads = 6;

    private const int WaitingMax = 65_536;
    private const int RoundsMax = 6;
    private const double CachedShare = 0.9;

    /// <summary>If the writer has to read rows itself, all writes wait. So its lookups are more patient.</summary>
    private const int WriterPatience = 6;

    private static readonly TimeSpan ReadsMax = TimeSpan.FromSeconds(10);

    private readonly ReaderWriterLockSlim _reading = new();
    private readonly Pool _forUsers = new(open, UserThreads);
    private readonly Pool _forScans = new(open, ScanThreads);
    private readonly Pool _forWriter = new(open, WriterThreads);
    private volatile bool _isClosed;
    private long _fetchedAt;

    public bool IsNeeded => isNeeded();

    /// <summary>True if the disk has just delivered a row. Late requests then wait in line for it.</summary>
    public bool IsProgressing => Stopwatch.GetElapsedTime(Volatile.Read(ref _fetchedAt)) < patience;

    /// <summary>How long users wait for their rows.</summary>
    public ReadWaits Waits { get; } = new(TimeProvider.System);

    public ScanDebt Debt { get; } = new(TimeProvider.System);

    /// <summary>Fetches rows that the writer needs. Calls back on any thread, also after a failure.</summary>
    public void Fetch(IReadOnlyList<RegisterKey> keys, Action fetched) =>
        FetchForUser(keys, WriterPatience * patience, fetched);

    /// <summary>Does the same for bulk work.</summary>
    public void FetchForBulk(IReadOnlyList<RegisterKey> keys, Action fetched) =>
        _forScans.Begin(RowsOf(keys, patience, _ => fetched()));

    /// <summary>Fetches rows that a user reads. It does not wait long behind the writer's lookups.</summary>
    public async Task FetchAsync(IReadOnlyList<RegisterKey> keys)
    {
        var end = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        FetchForUser(keys, patience, end.SetResult);
        await end.Task.WaitAsync(patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Fetches the first rows for a scan, as many as fit into a time and into one page.</summary>
    /// <returns>How many of them were not cached; 0 if they got no turn behind other reads.</returns>
    public async Task<int> FetchForScanAsync(IReadOnlyList<RegisterKey> keys, TimeSpan limit)
    {
        var began = Stopwatch.GetTimestamp();
        var fetch = _forScans.RunAsync(ended => RowsOf(keys, limit, ended));

        // Other bulk work shares these threads, and can keep them for longer than a page may take.
        await ((Task)fetch).WaitAsync(limit + patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var misses = fetch.IsCompleted ? await fetch : (int?)null;
        Debt.Add(misses == 0 ? TimeSpan.Zero : Stopwatch.GetElapsedTime(began));
        return misses ?? 0;
    }

    /// <summary>Runs a number of short reads on the same threads.</summary>
    public Task ReadAllAsync(int count, Action<StoreSession, int> read) => ReadAllAsync(_forScans, count, read);

    /// <summary>
    /// Repeats such reads for the writer, until one round finds nearly all of their pages in the cache. On an
    /// overloaded disk, one round can run out of time, or take so long that its first pages have left the cache.
    /// </summary>
    public async Task CacheAllAsync(int count, Action<StoreSession, int> read)
    {
        for (var (round, cached) = (0, 0); round < RoundsMax && cached < CachedShare * count; round++)
        {
            cached = 0;
            await ReadAllAsync(_forWriter, count, (session, index) =>
            {
                var waited = ReadLatency.WaitOfThread;
                read(session, index);
                Interlocked.Add(ref cached, ReadLatency.WaitOfThread == waited ? 1 : 0);
            });
        }
    }

    /// <summary>
    /// Runs a checkpoint while no row is being fetched. SQLite can never begin its log again while reads overlap.
    /// </summary>
    public T WhilePaused<T>(Func<T> checkpoint)
    {
        _reading.EnterWriteLock();
        try
        {
            return checkpoint();
        }
        finally
        {
            _reading.ExitWriteLock();
        }
    }

    public void Dispose()
    {
        _isClosed = true;
        _forUsers.Dispose();
        _forScans.Dispose();
        _forWriter.Dispose();
        _reading.Dispose();
    }

    private void FetchForUser(IReadOnlyList<RegisterKey> keys, TimeSpan limit, Action fetched)
    {
        var began = Stopwatch.GetTimestamp();
        _forUsers.Begin(RowsOf(keys, limit, misses =>
        {
            if (Stopwatch.GetElapsedTime(began) is var waited && (misses > 0 || waited >= limit))
            {
                Waits.Add(waited);
            }

            fetched();
        }));
    }

    private Task<int> ReadAllAsync(Pool pool, int count, Action<StoreSession, int> read)
    {
        return pool.RunAsync(ended => new Batch(this, count, ReadOne, ReadsMax, ended));

        int ReadOne(StoreSession session, int index)
        {
            read(session, index);
            return 0;
        }
    }

    private Batch RowsOf(IReadOnlyList<RegisterKey> keys, TimeSpan limit, Action<int> ended) =>
        new(this, keys.Count, (session, index) => session.Registers.Touch(keys[index]), limit, ended);

    private int Run(Func<StoreSession, int, int> read, StoreSession session, int index, TimeSpan left)
    {
        if (!_reading.TryEnterReadLock(left))
        {
            return 0; // A long checkpoint must not keep readers from answering.
        }

        try
        {
            return _isClosed ? 0 : read(session, index);
        }
        finally
        {
            _reading.ExitReadLock();
        }
    }

    /// <summary>Threads that start with their first batch. A store that fits into memory never starts them.</summary>
    private sealed class Pool(Func<StoreSession> open, int threads) : IDisposable
    {
        private readonly Lock _gate = new();
        private StoreReaders? _readers;
        private bool _isClosed;

        public void Begin(Batch batch)
        {
            if (batch.Count == 0 || TryStart()?.TryAdd(batch, times: batch.Count) != true)
            {
                batch.Skip();
            }
        }

        public Task<int> RunAsync(Func<Action<int>, Batch> make)
        {
            var end = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
            Begin(make(end.SetResult));
            return end.Task;
        }

        public void Dispose()
        {
            lock (_gate)
            {
                _isClosed = true;
            }

            _readers?.Dispose();
        }

        private StoreReaders? TryStart()
        {
            try
            {
                lock (_gate)
                {
                    return _readers ??= _isClosed ? null : new StoreReaders(open, threads, WaitingMax);
                }
            }
            catch (StoreException)
            {
                return null; // Without threads, the caller reads its rows one by one.
            }
        }
    }

    /// <summary>Numbered reads, which return the sizes of their values. It is in the queue once for each.</summary>
    private sealed class Batch(
        Prefetcher owner, int count, Func<StoreSession, int, int> read, TimeSpan limit, Action<int> ended)
        : StoreReaders.IRead
    {
        private readonly long _began = Stopwatch.GetTimestamp();
        private int _taken;
        private int _done;
        private int _misses;
        private int _bytes;

        public int Count => count;

        public void Run(StoreSession session)
        {
            var index = Interlocked.Increment(ref _taken) - 1;
            if (Volatile.Read(ref _bytes) < ScanRequest.ValueBytesMax
                && limit - Stopwatch.GetElapsedTime(_began) is { Ticks: > 0 } left)
            {
                var waited = ReadLatency.WaitOfThread;
                Interlocked.Add(ref _bytes, owner.Run(read, session, index, left));
                if (ReadLatency.WaitOfThread > waited)
                {
                    Interlocked.Increment(ref _misses);
                    Volatile.Write(ref owner._fetchedAt, Stopwatch.GetTimestamp());
                }
            }

            EndOne();
        }

        /// <summary>Whoever needs the row meets the failure too, and reports it.</summary>
        public void Fail(Exception reason) => EndOne();

        public void Skip() => ended(0);

        private void EndOne()
        {
            if (Interlocked.Increment(ref _done) == count)
            {
                ended(_misses);
            }
        }
    }
}
