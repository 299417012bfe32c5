namespace CasPaxos.Orleans.Admin;

/// <summary>What growing or draining has done, or would do.</summary>
public sealed class GrowthResult
{
    /// <summary>How many members the cluster has now.</summary>
    public int Members { get; init; }

    /// <summary>The addresses of the drained nodes, which may be removed; none after a dry run.</summary>
    public IReadOnlyList<string> Removable { get; init; } = [];

    /// <summary>After a dry run: sentences that say what would happen.</summary>
    public IReadOnlyList<string> Plan { get; init; } = [];
}
