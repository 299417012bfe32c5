using CasPaxos.Following;

namespace CasPaxos.Registers.Following;

/// <summary>What a follower keeps current: a view, a projection or a mirror. One call at a time.</summary>
internal interface IFollowerTarget
{
    /// <summary>All its keys begin with one of these. None begins with another one.</summary>
    IReadOnlyList<string> Prefixes { get; }

    /// <summary>True if the target may have rows of a register.</summary>
    bool Covers(RegisterKey key);

    /// <summary>Returns null if the target is new, or if an operator has deleted its head.</summary>
    Task<TargetHead?> ReadHeadAsync(CancellationToken stop);

    Task<IReadOnlyDictionary<RegisterKey, LedgerEntry>> ReadLedgerAsync(
        IReadOnlyList<RegisterKey> keys, CancellationToken stop);

    /// <summary>Returns the next keys of the ledger, in byte order.</summary>
    Task<IReadOnlyList<RegisterKey>> ListLedgerAsync(
        RegisterKey? after, int limit, bool onlyFailed, CancellationToken stop);

    /// <summary>Stores a head, changes and their entries in one transaction (rules Q4 and Q5).</summary>
    /// <param name="stamp">The stamp that the stored head must have; null if there must be no head.</param>
    /// <param name="head">The new head.</param>
    /// <param name="changes">At most one for each key.</param>
    /// <param name="stop">Stops waiting.</param>
    /// <returns>The number of failed keys afterwards; null if the stamp differs, and nothing was changed.</returns>
    Task<long?> TryCommitAsync(long? stamp, TargetHead head, IReadOnlyList<KeyChange> changes, CancellationToken stop);
}

/// <summary>A key's row in <c>caspaxos_keys</c>.</summary>
/// <param name="ETag">The register's ETag when it was last applied.</param>
/// <param name="Build">The <see cref="TargetHead.Build"/> that has made its rows.</param>
internal sealed record LedgerEntry(ETag ETag, long Build)
{
    /// <summary>Why the key could not be applied; null if it was. It never quotes a value.</summary>
    public string? Failure { get; init; }

    /// <summary>A mirror names its row here, and a mapping of events its log.</summary>
    public string? Place { get; init; }

    /// <summary>The version of that row, or the next index in that log.</summary>
    public long Position { get; init; }

    /// <summary>The version of a mirrored state's class, or the number of the last event.</summary>
    public int Number { get; init; }
}

/// <summary>A register whose rows are not current.</summary>
/// <param name="Key">The register.</param>
/// <param name="Current">What is chosen, as it is stored; null if it cannot be read.</param>
/// <param name="Before">Its entry in the ledger, if it has one.</param>
internal sealed record KeyChange(RegisterKey Key, Snapshot? Current, LedgerEntry? Before);
