using CasPaxos.Locks;

namespace CasPaxos.Coordination;

/// <summary>A lock has no room for another holder or waiter.</summary>
public sealed class LockQueueFullException(string name) : InvalidOperationException(
    $"The queue of lock '{name}' is full. It takes {LockQueue.EntriesMax} holders and waiting processes " +
    "(LockQueue.EntriesMax), if they fit into one value. Try again later.");
