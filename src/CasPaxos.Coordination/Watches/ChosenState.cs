namespace CasPaxos.Coordination.Watches;

/// <summary>A state that was chosen for a register at some time.</summary>
/// <param name="Key">The register.</param>
/// <param name="State">What users see.</param>
/// <param name="Record">The position of its record. Without a creation id, the version may be only a floor.</param>
internal sealed record ChosenState(RegisterKey Key, Snapshot State, Position Record)
{
    /// <summary>The position for watchers. It has no creation id if the register does not exist.</summary>
    public Position Position => State.Exists ? Record : Record with { CreationId = Guid.Empty };

    /// <summary>A version that the register has certainly reached. A floor proves none (rule 19).</summary>
    public long Version => Record.CreationId == Guid.Empty ? 0 : Record.Version;

    /// <summary>True if a watcher at a position already has this state. All absences are the same to it.</summary>
    public bool IsAt(Position? seen) => State.Exists ? seen == Record : seen?.CreationId == Guid.Empty;

    /// <summary>True if this state was certainly chosen after the one at a position.</summary>
    public bool IsAfter(Position? seen) => Version > seen?.Version;

    public WatchEvent.Changed ToEvent() => new(Key, State, Position);
}
