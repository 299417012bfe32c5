namespace CasPaxos.Orleans.Admin;

/// <summary>What a restore or an import has done, or would do.</summary>
public sealed class RestoreResult
{
    /// <summary>The registers that did not exist.</summary>
    public long Created { get; init; }

    /// <summary>The registers that had another value.</summary>
    public long Overwritten { get; init; }

    /// <summary>The registers that had the value of the backup.</summary>
    public long Unchanged { get; init; }

    /// <summary>The registers that keep another value, or that the backup has no value for.</summary>
    public long Failed { get; init; }

    /// <summary>Warnings, and a sentence for each of the first 1,000 failed registers.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];
}
