using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Coordination;

/// <summary>What a watch delivers. Closed hierarchy.</summary>
public closed record WatchEvent
{
    /// <summary>A state that was chosen for a register, later than all that this watch has delivered for it.</summary>
    /// <param name="Key">The register.</param>
    /// <param name="State">Its value and ETag; absent after a deletion.</param>
    /// <param name="Position">
    /// Resumes a watch of this register, in any process. It is the ETag of a value, or the version of a tombstone.
    /// After an erasure it is a version floor, which may be above the next version. So do not order events by it.
    /// </param>
    public sealed record Changed(RegisterKey Key, Snapshot State, Position Position) : WatchEvent;

    /// <summary>A watch of a prefix has delivered all registers that existed when it began.</summary>
    public sealed record Synced : WatchEvent;

    /// <summary>Returns what the HTTP API and the command line write as JSON.</summary>
    internal object ToDocument() => this is Changed(var key, var state, var position)
        ? Documents.Join(
            new { type = state.Exists ? "put" : "delete", key = key.Text, position = $"{position}" },
            state.Exists ? ValueText.Of(state.Payload) : new object())
        : new { type = "synced" };
}
