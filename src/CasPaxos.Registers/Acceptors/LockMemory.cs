namespace CasPaxos.Registers.Acceptors;

/// <summary>Remembers that a request has lately waited for a lock or a connection. Safe for concurrent use.</summary>
internal sealed class LockMemory
{
    /// <summary>While the lock lasts, the next batch fails well within this time.</summary>
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(10);

    private long _notedAt; // A timestamp; 0 for never.

    /// <inheritdoc cref="IDiskAcceptor.IsLocked"/>
    public bool IsLocked =>
        Volatile.Read(ref _notedAt) is not 0 and var at && Surroundings.Clock.GetElapsedTime(at) < Duration;

    public void Note() => Volatile.Write(ref _notedAt, Surroundings.Clock.GetTimestamp());
}
