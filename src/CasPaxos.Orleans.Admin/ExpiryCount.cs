namespace CasPaxos.Orleans.Admin;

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
