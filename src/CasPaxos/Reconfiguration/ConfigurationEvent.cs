namespace CasPaxos.Reconfiguration;

/// <summary>Why a cluster has got a new configuration: an entry of the audit in the configuration register.</summary>
/// <param name="Epoch">The epoch of the new configuration.</param>
/// <param name="At">When, by the clock of the process that has recorded it.</param>
/// <param name="By">Who has asked for it.</param>
/// <param name="What">Human-readable: what has happened.</param>
/// <param name="Reason">The reason that the operator gave; null for none.</param>
public sealed record ConfigurationEvent(long Epoch, DateTimeOffset At, string By, string What, string? Reason = null)
{
    /// <summary>The slots that have got the incarnation of a rejoining store with this event (rule R3).</summary>
    internal SlotSet Fenced { get; init; }
}
