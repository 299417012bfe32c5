namespace CasPaxos.Orleans.Health;

/// <summary>The memory of this process.</summary>
/// <param name="UsedBytes">Its working set.</param>
/// <param name="FreeBytes">
/// What it can still take before its heap reaches its limit, or before the runtime regards the machine or the container
/// as full. The runtime measures both at each garbage collection.
/// </param>
internal readonly record struct ProcessMemory(long UsedBytes, long FreeBytes)
{
    public static ProcessMemory Measure()
    {
        var (memory, used) = (GC.GetGCMemoryInfo(), Environment.WorkingSet);
        var free = Math.Min(
            memory.TotalAvailableMemoryBytes - memory.TotalCommittedBytes,
            memory.HighMemoryLoadThresholdBytes - Math.Max(memory.MemoryLoadBytes, used));
        return new(used, Math.Max(0, free));
    }
}
