using System.Text.Json.Serialization;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Orleans;

/// <summary>The embedded store of a node.</summary>
/// <param name="FileBytes">Its file, in bytes.</param>
/// <param name="LogBytes">Its write-ahead log, in bytes, as far as it is in use.</param>
/// <param name="FreeBytes">Free room where it lies, in bytes.</param>
/// <param name="LastSync">How long the last sync of a commit to the disk took.</param>
/// <param name="Opening">Names this opening of the store to the other slots.</param>
/// <param name="Mark">How far this opening has come; 0 if the store does not serve.</param>
[GenerateSerializer, Immutable, Alias("caspaxos.StoreStatusInfo")]
public sealed record StoreStatusInfo(
    [property: Id(0)] long FileBytes,
    [property: Id(1)] long LogBytes,
    [property: Id(2)] long FreeBytes,
    [property: Id(3)] TimeSpan LastSync,
    [property: Id(4)] Guid Opening,
    [property: Id(5)] long Mark)
{
    /// <summary>
    /// Why the node may soon stop serving, such as a disk that is almost full or an expired certificate; null if there
    /// is no reason. The text names no paths or addresses.
    /// </summary>
    [Id(6)]
    public string? Warning { get; init; }

    /// <summary>The working set of the node's process, in bytes; null if not known.</summary>
    [Id(7)]
    public long? MemoryUsedBytes { get; init; }

    /// <summary>The memory that the process can still take, in bytes; null if not known.</summary>
    [Id(8)]
    public long? MemoryFreeBytes { get; init; }

    /// <summary>When the first of the node's certificates expires; null if it reports none.</summary>
    [Id(9)]
    public DateTimeOffset? CertificateExpiry { get; init; }

    /// <summary>
    /// True if the node copies the writes that it has missed by itself. False if this is switched off, or if too many
    /// of the other slots are databases.
    /// </summary>
    [Id(10)]
    public bool CatchesUp { get; init; }

    /// <summary>
    /// The store holds every write that was acknowledged before this time, by the node's clock. Null if the node does
    /// not know such a time.
    /// </summary>
    [Id(11)]
    public DateTimeOffset? WholeAsOf { get; init; }

    /// <summary>About how many registers the store lacks; null if not known.</summary>
    [Id(12)]
    public long? Lacking { get; init; }

    /// <summary>The zone of the node; null if its settings name none, or for a caller who is no admin.</summary>
    [Id(13), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Zone { get; init; }

    /// <summary>How long requests have lately waited for uncached rows.</summary>
    [Id(14), JsonInclude, JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal TimeSpan ReadWait { get; init; }

    internal static StoreStatusInfo? Of(StoreFigures? store) => store is null ? null
        : new(store.FileBytes, store.LogBytes, store.FreeBytes, store.LastSync, store.Opening, store.Mark)
        {
            Warning = store.Warning,
            MemoryUsedBytes = store.MemoryUsedBytes,
            MemoryFreeBytes = store.MemoryFreeBytes,
            CertificateExpiry = store.CertificateExpiry,
            CatchesUp = store.CatchesUp,
            WholeAsOf = store.WholeAsOf,
            Lacking = store.Lacking,
            Zone = store.Zone,
            ReadWait = store.ReadWait,
        };

    internal StoreStatusInfo WithoutPlaces() => this with { Zone = null };
}
