using System.Collections.Concurrent;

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
    private readonly BlockingCollection<IRead> _waiting = [];
    private readonly List<Thread> _threads = [];
    private readonly int _waitingMax;

    /// <summary>Starts the threads. Each opens its connection at its first read.</summary>
    /// <param name="open">Opens a connection.</param>
    /// <param name="most">The greatest number of concurrent reads. Further ones wait.</param>
    /// <param name="waitingMax">About the greatest number of waiting reads. Further ones are refused.</param>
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

    private interface IRead
    {
        void Run(StoreSession session);

        void Fail(Exception reason);
    }

    /// <summary>Reads as soon as a connection is free.</summary>
    /// <exception cref="StoreException">The read failed, too many wait, or the store was closed.</exception>
    public Task<T> ReadAsync<T>(Func<StoreSession, T> read)
    {
        if (_waiting.Count >= _waitingMax)
        {
            return Task.FromException<T>(
                new StoreException($"{_waitingMax} reads already wait for its disk, which is the limit."));
        }

        var waiting = new Read<T>(read);
        try
        {
            _waiting.Add(waiting);
        }
        catch (InvalidOperationException)
        {
            waiting.Fail(new StoreException("it was closed."));
        }

        return waiting.Task;
    }

    /// <summary>Finishes all waiting reads, and closes the connections.</summary>
    public void Dispose()
    {
        _waiting.CompleteAdding();
        foreach (var thread in _threads)
        {
            thread.Join();
        }
    }

    private void Run()
    {
        StoreSession? session = null;
        foreach (var read in _waiting.GetConsumingEnumerable())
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
