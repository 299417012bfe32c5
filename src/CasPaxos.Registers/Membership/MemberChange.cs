namespace CasPaxos.Registers.Membership;

/// <summary>
/// A change of the members of a cluster, or of its quorums: one slot leaves, one joins, or both. If neither does, only
/// the weights or the quorums change.
/// </summary>
/// <param name="Removed">The slot that leaves the cluster. Its store may be lost. Null for none.</param>
/// <param name="Added">
/// Where the new member is: the address of a node, such as <c>http://db3:7070</c>, or of a database, such as
/// <c>db3:5432/registers</c>. Or <c>grain storage NAME</c> for a slot in the options of all silos. The store
/// must be empty. Null for none.
/// </param>
public sealed record MemberChange(int? Removed = null, string? Added = null)
{
    /// <summary>How many slots must promise afterwards; null for a majority.</summary>
    public int? PrepareQuorum { get; init; }

    /// <summary>How many slots must accept afterwards; null for a majority.</summary>
    public int? AcceptQuorum { get; init; }

    /// <summary>
    /// The votes of each slot of the <see cref="Team"/>, 1 to 9, in the order of the slots. Quorums then count votes.
    /// No slot may join or leave in the same change. Default null: the slots keep their weights.
    /// </summary>
    public IReadOnlyList<int>? Weights { get; init; }

    /// <summary>The team that gets the <see cref="Weights"/>. Default 0.</summary>
    public int Team { get; init; }

    /// <summary>
    /// True to allow weights that can leave an acknowledged write on one disk, or in one zone. Default false.
    /// </summary>
    public bool AcceptRisk { get; init; }

    /// <summary>
    /// True to begin although some of the slots that stay do not answer. A quorum must answer. Default false.
    /// </summary>
    public bool AllowDegraded { get; init; }

    /// <summary>Who begins the change. It is kept in the history; up to 200 characters.</summary>
    public string By { get; init; } = Environment.MachineName;

    /// <summary>Why the change is made. It is kept in the history; up to 200 characters. Default null.</summary>
    public string? Reason { get; init; }

    /// <summary>
    /// Most registers that are copied in a second, also by a silo that continues the change. Default null: 2,000.
    /// </summary>
    public int? RegistersPerSecond { get; init; }

    /// <summary>The change is refused if the cluster has another epoch than this. Default null: any epoch.</summary>
    public long? IfEpoch { get; init; }
}
