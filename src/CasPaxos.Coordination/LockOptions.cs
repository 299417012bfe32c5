using CasPaxos.Locks;

namespace CasPaxos.Coordination;

/// <summary>How a caller wants to hold a lock.</summary>
public sealed record LockOptions
{
    private const int ValueLengthMax = 512;

    /// <summary>For the readers of a reader-writer lock. Its writers acquire the same name exclusively.</summary>
    public static LockOptions Shared { get; } = new() { HoldersMax = LockQueue.EntriesMax };

    /// <summary>
    /// The most holders at a time. Above 1, the lock is a semaphore. If holders differ, the smallest number applies.
    /// Default 1; 1 to 1,024.
    /// </summary>
    public int HoldersMax { get; init; } = 1;

    /// <summary>What observers see beside the owner. Default null; at most 512 characters.</summary>
    public string? Value { get; init; }

    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(HoldersMax, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(HoldersMax, LockQueue.EntriesMax);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Value?.Length ?? 0, ValueLengthMax, "Value.Length");
    }
}
