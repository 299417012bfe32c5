namespace CasPaxos.Registers.Slots;

/// <summary>The status that the store of a slot reports, for tools.</summary>
/// <param name="Problem">Why the slot cannot be reached or refuses to serve; null if it serves.</param>
/// <param name="Epoch">The newest configuration epoch that the store knows; null if it does not report one.</param>
/// <param name="Floor">The greatest ballot that the store has ever erased; null if it does not report one.</param>
/// <param name="VersionFloor">
/// The greatest version of a tombstone that the store has ever erased; null if it does not report one.
/// </param>
/// <param name="RowsEstimate">The approximate number of registers; null if the store does not report one.</param>
public sealed record SlotStatus(
    string? Problem,
    long? Epoch = null,
    Ballot? Floor = null,
    long? VersionFloor = null,
    long? RowsEstimate = null)
{
    /// <summary>True if the slot answers and its store holds the expected acceptor.</summary>
    public bool Serves => Problem is null;

    /// <summary>What an embedded store has measured; null for stores of other kinds, or if it is not open.</summary>
    public StoreFigures? Store { get; init; }

    /// <summary>The version of the node that carries the slot; null for other slots, or if it names none.</summary>
    public string? Version { get; init; }

    /// <summary>What needs attention although the slot serves; null if nothing does.</summary>
    internal string? Warning { get; init; }

    /// <summary>Why an ordinary restart of its server may stop the slot; null if nothing suggests that.</summary>
    internal string? Caveat { get; init; }
}
