namespace CasPaxos.Reconfiguration;

/// <summary>A change of the configuration, and how far it has come.</summary>
/// <param name="Id">Random and new.</param>
/// <param name="By">Who has begun it, for the audit.</param>
/// <param name="Through">All registers up to this key are rewritten; null if none is.</param>
/// <param name="Rewritten">How many registers that were.</param>
/// <param name="Floors">The greatest floors of the slots that have listed these registers.</param>
internal sealed record ChangeProgress(
    Guid Id, string By, RegisterKey? Through = null, long Rewritten = 0, Floors Floors = default)
{
    /// <summary>About how many registers there were when the change began; null if they were not counted.</summary>
    public long? Total { get; init; }

    /// <summary>Most registers that a controller rewrites in a second; null for its default.</summary>
    public int? RegistersPerSecond { get; init; }
}
