namespace CasPaxos.Registers.Erasing;

/// <summary>The tombstones that a sweep has found.</summary>
/// <param name="Tombstones">All of them.</param>
/// <param name="Overdue">Those that should have been erased long ago, or whose age could not be remembered.</param>
internal readonly record struct ErasingBacklog(long Tombstones, long Overdue)
{
    /// <summary>A sweep erases fewer within seconds, as soon as it can.</summary>
    private const int AlarmingMin = 10_000;

    /// <summary>True if erasing is far behind, and has not gained since the previous sweep.</summary>
    public bool HasGrownSince(ErasingBacklog before) => before.Overdue >= AlarmingMin && Overdue >= before.Overdue;
}
