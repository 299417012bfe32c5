namespace CasPaxos.Registers.Slots;

/// <summary>An embedded store in figures.</summary>
/// <param name="FileBytes">Its file.</param>
/// <param name="LogBytes">Its write-ahead log, as far as it is in use.</param>
/// <param name="FreeBytes">Free room where it lies.</param>
/// <param name="LastSync">How long the last sync of a commit to the disk took.</param>
/// <param name="Opening">Names this opening of the store to the other slots.</param>
/// <param name="Mark">How far this opening has come; 0 if the store does not serve.</param>
public sealed record StoreFigures(
    long FileBytes, long LogBytes, long FreeBytes, TimeSpan LastSync, Guid Opening, long Mark)
{
    /// <summary>
    /// Why the node may soon stop serving, such as a disk that is almost full or an expired certificate; null if there
    /// is no reason. The text names no paths or addresses.
    /// </summary>
    public string? Warning { get; init; }

    /// <summary>The working set of the node's process, in bytes; null if not known.</summary>
    public long? MemoryUsedBytes { get; init; }

    /// <summary>The memory that the process can still take, in bytes; null if not known.</summary>
    public long? MemoryFreeBytes { get; init; }

    /// <summary>When the first of the node's certificates expires; null if it reports none.</summary>
    public DateTimeOffset? CertificateExpiry { get; init; }

    /// <summary>
    /// True if the node copies the writes that it has missed by itself. False if this is switched off, or if too many
    /// of the other slots are databases.
    /// </summary>
    public bool CatchesUp { get; init; }

    /// <summary>
    /// The store holds every write that was acknowledged before this time, by the node's clock. Null if the node does
    /// not know such a time.
    /// </summary>
    public DateTimeOffset? WholeAsOf { get; init; }

    /// <summary>About how many registers the store lacks; null if not known.</summary>
    public long? Lacking { get; init; }

    /// <summary>The zone of the node; null if its settings name none.</summary>
    public string? Zone { get; init; }

    /// <summary>The address and generation of the silo that has opened the store; null if it names none.</summary>
    internal string? Silo { get; init; }

    /// <summary>How long requests have lately waited for uncached rows.</summary>
    internal TimeSpan ReadWait { get; init; }
}
