using CasPaxos.Coordination.Watches;

namespace CasPaxos.Coordination.Sessions;

/// <summary>What all locks of a coordinator share. Safe for concurrent use.</summary>
#pragma warning disable CA1001 // The source has no timer, so it needs no disposal.
internal sealed class LockContext(WatchHub hub)
#pragma warning restore CA1001
{
    private readonly Lock _gate = new(); // Also guards the queues.
    private readonly Dictionary<string, LocalQueue> _queues = [];
    private readonly CancellationTokenSource _closed = new();

    public WatchHub Hub => hub;

    public ProcessContext Process => hub.Process;

    public SessionObserver Observer { get; } = new(hub.Process);

    public Throttle Joins { get; } = new(hub.Process);

    /// <summary>Apart from the joins, so that a flood of new calls delays no release.</summary>
    public Throttle Releases { get; } = new(hub.Process);

    /// <summary>Cancelled when no more locks may be acquired.</summary>
    public CancellationToken Closed => _closed.Token;

    public void Close() => _closed.Cancel();

    /// <inheritdoc cref="LocalQueue.Enter"/>
    public LocalQueue Enter(string name, LocalQueue.Waiter waiter, bool waits)
    {
        lock (_gate)
        {
            if (!_queues.TryGetValue(name, out var queue))
            {
                _queues[name] = queue = new LocalQueue(_gate, Process, forget: () => _queues.Remove(name));
            }

            queue.Enter(waiter, waits);
            return queue;
        }
    }
}
