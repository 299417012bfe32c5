using CasPaxos.Orleans.Direct.Expiry;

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

/// <summary>What expiry would do with the states of one name and grain type.</summary>
public sealed class ExpiryCount
{
    /// <summary>The grain type without its type arguments.</summary>
    public required string Type { get; init; }

    /// <summary>The name of the states.</summary>
    public required string State { get; init; }

    /// <summary>How many the next sweep would delete.</summary>
    public long DueNow { get; private set; }

    /// <summary>How many would be deleted later, unless they are used.</summary>
    public long DueLater { get; private set; }

    /// <summary>How many would never expire.</summary>
    public long NotCovered { get; private set; }

    internal void Add(TimeSpan? timeLeft)
    {
        DueNow += timeLeft == TimeSpan.Zero ? 1 : 0;
        DueLater += timeLeft > TimeSpan.Zero ? 1 : 0;
        NotCovered += timeLeft is null ? 1 : 0;
    }
}

/// <summary>The expiry of one grain storage.</summary>
public sealed class ExpiryStatus
{
    /// <summary>The name of the storage.</summary>
    public required string Storage { get; init; }

    /// <summary>Why no state expires at present; null if expiry works.</summary>
    public string? PausedBecause { get; init; }

    /// <summary>When the last sweep ended; null if none has.</summary>
    public DateTimeOffset? LastSweep { get; init; }
}
