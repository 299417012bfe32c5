using CasPaxos.Orleans.Expiry;

namespace CasPaxos.Orleans.Admin;

/// <summary>The states and the age for a preview of expiry.</summary>
public sealed class ExpiryPreviewRequest
{
    /// <summary>The age to try, from 10 seconds to 10,000 days; null for the silos' settings.</summary>
    public TimeSpan? ExpireAfter { get; init; }

    /// <summary>Only this grain type or class.</summary>
    public string? GrainType { get; init; }

    /// <summary>Only the states with this name. Needs <see cref="GrainType"/>.</summary>
    public string? StateName { get; init; }

    /// <summary>Only the grain storage with this name.</summary>
    public string? Storage { get; init; }

    /// <summary>The key prefix of a storage that has had no setting of expiry yet.</summary>
    public string? KeyPrefix { get; init; }

    internal void Validate()
    {
        if (ExpireAfter < AgeRule.AgeMin || ExpireAfter > AgeRule.AgeMax)
        {
            throw AdminException.Invalid($"ExpireAfter is {ExpireAfter}, but must be 10 s to 10,000 days.");
        }

        if (StateName is not null && GrainType is null)
        {
            throw AdminException.Invalid("StateName needs GrainType, as in a rule of expiry.");
        }
    }
}
