namespace CasPaxos.Orleans.Expiry;

/// <summary>States that are swept together. So a grain type with a short age causes no listing of the others.</summary>
/// <param name="Prefix">The beginning of their keys.</param>
/// <param name="ShortestAge">Of these states, in milliseconds.</param>
/// <param name="Skipped">The prefixes of other scopes within this one.</param>
internal sealed record SweepScope(string Prefix, long ShortestAge, IReadOnlyList<string> Skipped)
{
    public bool Has(RegisterKey key) => FindSkipped(key) is null;

    /// <summary>Returns the key after which a listing goes on that has come as far as a key.</summary>
    public RegisterKey Skip(RegisterKey key) =>
        FindSkipped(key) is { } other ? new($"{other[..^1]}{(char)(other[^1] + 1)}") : key;

    private string? FindSkipped(RegisterKey key) =>
        Skipped.FirstOrDefault(prefix => key.Text.StartsWith(prefix, StringComparison.Ordinal));
}

/// <summary>What the last sweep of a <see cref="SweepScope"/> has found.</summary>
/// <param name="Prefix">That of the scope.</param>
/// <param name="Next">The reading of the clock at which it is swept again.</param>
/// <param name="Expiring">See <see cref="SweepCounts"/>.</param>
/// <param name="Failed">See <see cref="SweepCounts"/>.</param>
internal sealed record SweptScope(string Prefix, long Next, long Expiring, long Failed)
{
    /// <summary>Null if the sweep has covered all teams.</summary>
    public SweptTeam? Team { get; init; }
}

/// <summary>A team that sweeps its own states. One that has taken partitions counts as not swept yet.</summary>
internal sealed record SweptTeam(int Number, int Partitions);
