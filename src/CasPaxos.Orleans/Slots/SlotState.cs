using System.Diagnostics.CodeAnalysis;

namespace CasPaxos.Orleans.Slots;

/// <summary>A record of a slot, as a grain storage reads and writes it. A missing record is a new, empty one.</summary>
internal sealed class SlotState<T>(T record) : IGrainState<T>
    where T : class, new()
{
    private T _record = record;

    [AllowNull]
    public T State
    {
        get => _record;
        set => _record = value ?? new T();
    }

    public string? ETag { get; set; }

    public bool RecordExists { get; set; }

    /// <summary>True if the storage still holds the record in format 1.</summary>
    public bool IsConverted { get; init; }

    /// <summary>True if a record was ever written. A record that was cleared may still have its ETag.</summary>
    public bool IsThere => RecordExists || ETag is not null;
}
