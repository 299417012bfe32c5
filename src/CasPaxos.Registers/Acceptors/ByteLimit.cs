namespace CasPaxos.Registers.Acceptors;

/// <summary>Admits requests by their size. Safe for concurrent use.</summary>
/// <param name="most">The limit for all admitted requests together, in bytes.</param>
internal sealed class ByteLimit(long most)
{
    /// <summary>
    /// Requests up to this size may exceed the limit by half. Heartbeats and locks then go on while large values are
    /// refused.
    /// </summary>
    private const int SmallBytes = 4096;

    private long _held;

    public long Most => most;

    /// <summary>Admits a request if it fits. A single one always fits.</summary>
    /// <param name="bytes">Its size.</param>
    /// <param name="isUrgent">True if it may exceed the limit by three quarters, so that no flood shuts it out.</param>
    public bool TryTake(long bytes, bool isUrgent = false)
    {
        var held = Interlocked.Add(ref _held, bytes);
        if (held == bytes || held <= most || (bytes <= SmallBytes && held - most <= most / 2)
            || (isUrgent && held - most <= most / 4 * 3))
        {
            return true;
        }

        Release(bytes);
        return false;
    }

    /// <summary>Call it once for each admitted request.</summary>
    public void Release(long bytes) => Interlocked.Add(ref _held, -bytes);
}
