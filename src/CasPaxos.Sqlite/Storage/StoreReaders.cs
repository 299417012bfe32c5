namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// Connections for reads. A read sees all commits from before its start, and does not wait for the writer.
/// </summary>
/// <remarks>
/// Each connection has a thread of its own. If the disk hangs, reads block their threads. On the thread pool, they
/// would soon delay everything else in the process, such as requests to other slots.
/// </remarks>
internal sealed class StoreReaders : IDisposable
{
    private readonly Func<StoreSession> _open;

    /// <summary>Also the lock. A BlockingCollection would spin after each read, which wastes CPU time.</summary>
    private readonly Queue<IRead> _waiting = [];
    private readonly List<Thread> _threads = [];
    private readonly int _waitingMax;
    private bool _isClosed;

    /// <summary>Starts the threads. Each opens its connection at its first read.</summary>
    /// <param name="open">Opens a connection.</param>
    /// <param name="most">The greatest number of concurrent reads. Further ones wait.</param>
    /// <param name="waitingMax">The greatest number of waiting reads. Further ones are refused.</param>
    /// <exception cref="StoreException">There are no threads for them.</exception>
    public StoreReaders(Func<StoreSession> open, int most, int waitingMax)
    {
        (_open, _waitingMax) = (open, waitingMax);
        try
        {
            while (_threads.Count < most)
            {
                _threads.Add(StoreThread.Start("CasPaxos store reader", Run));
            }
        }
        catch (StoreException)
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Work for one of the threads. It gets a connection without a transaction.</summary>
    internal interface IRead
    {
        void Run(StoreSession session);

        void Fail(Exception reason);
    }

    /// <summary>Reads as soon as a connection is free.</summary>
    /// <exception cref="StoreException">The read failed, too many wait, or the store was closed.</exception>
    public Task<T> ReadAsync<T>(Func<StoreSession, T> read)
    {
        var waiting = new Read<T>(read);
        return TryAdd(waiting, times: 1) ? waiting.Task : Task.FromException<T>(new StoreException(_isClosed
            ? "it was closed."
            : $"{_waitingMax} reads already wait for its disk, which is the limit."));
    }

    /// <summary>Queues a read several times. Returns false if too many wait, or if the store was closed.</summary>
    public bool TryAdd(IRead read, int times)
    {
        lock (_waiting)
        {
            if (_isClosed || _waiting.Count >= _waitingMax)
            {
                return false;
            }

            for (var i = 0; i < times; i++)
            {
                _waiting.Enqueue(read);
                Monitor.Pulse(_waiting);
            }

            return true;
        }
    }

    /// <summary>Finishes all waiting reads, and closes the connections.</summary>
    public void Dispose()
    {
        lock (_waiting)
        {
            _isClosed = true;
            Monitor.PulseAll(_waiting);
        }

        foreach (var thread in _threads)
        {
            thread.Join();
        }
    }

    /// <returns>Null after the last read.</returns>
    private IRead? Take()
    {
        lock (_waiting)
        {
            while (_waiting.Count == 0 && !_isClosed)
            {
                Monitor.Wait(_waiting);
            }

            return _waiting.TryDequeue(out var read) ? read : null;
        }
    }

    private void Run()
    {
        StoreSession? session = null;
        while (Take() is { } read)
        {
            try
            {
                session ??= _open();
                read.Run(session);
            }
#pragma warning disable CA1031 // The caller gets the exception. The thread must continue.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                session?.Dispose(); // The next read opens a new connection.
                session = null;
                read.Fail(failure);
            }
        }

        session?.Dispose();
    }

    private sealed class Read<T>(Func<StoreSession, T> read)
        : TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously), IRead
    {
        public void Run(StoreSession session) => SetResult(session.Read(read));

        public void Fail(Exception reason) => SetException(reason);
    }
}
