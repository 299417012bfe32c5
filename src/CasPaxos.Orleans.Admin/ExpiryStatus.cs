namespace CasPaxos.Orleans.Admin;

/// <summary>The expiry of one grain storage.</summary>
public sealed class ExpiryStatus
{
    /// <summary>The name of the storage; <c>registers</c> for the registers with a time to live.</summary>
    public required string Storage { get; init; }

    /// <summary>Why no state expires at present; null if expiry works.</summary>
    public string? PausedBecause { get; init; }

    /// <summary>When the last sweep of any shard ended; null if none has.</summary>
    public DateTimeOffset? LastSweep { get; init; }
}
