namespace CasPaxos.Locks;

/// <summary>A holder of a lock, or a waiter.</summary>
/// <param name="Id">Random, and new for each attempt to acquire the lock.</param>
/// <param name="Session">The id of the session that keeps the entry alive.</param>
/// <param name="Owner">The name of the process, for people.</param>
/// <param name="HoldersMax">
/// The most holders that the entry tolerates, itself included: 1 for an exclusive lock, the size of a semaphore, or
/// <see cref="LockQueue.EntriesMax"/> for a reader.
/// </param>
/// <param name="Value">What the owner tells observers, such as the address of a leader; null for nothing.</param>
/// <param name="GrantedAt">The version of the register that made the entry a holder; null while it waits.</param>
internal sealed record LockEntry(
    Guid Id, string Session, string Owner, int HoldersMax, string? Value = null, long? GrantedAt = null);
