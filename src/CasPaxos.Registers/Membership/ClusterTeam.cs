using CasPaxos.Partitions;

namespace CasPaxos.Registers.Membership;

/// <summary>Nodes that hold the same share of the registers.</summary>
/// <param name="Number">0 for the first team, which also keeps the cluster's own registers.</param>
/// <param name="Partitions">How many of the <see cref="PartitionCount"/> partitions it has.</param>
public sealed record ClusterTeam(int Number, int Partitions)
{
    /// <summary>The number of partitions in every cluster: 4,096.</summary>
    public const int PartitionCount = Partition.Count;

    /// <summary>How many of its partitions it is handing over.</summary>
    public int Giving { get; init; }

    /// <summary>How many further partitions it is taking.</summary>
    public int Taking { get; init; }

    /// <summary>True until its nodes have dropped the rows of partitions that are no longer theirs.</summary>
    public bool HasLeftovers { get; init; }

    /// <summary>True if it is being drained.</summary>
    public bool IsLeaving { get; init; }

    internal static IReadOnlyList<ClusterTeam> Of(Configuration configuration) => configuration.Map is not { } map
        ? []
        : [.. map.Teams.Select(team => new ClusterTeam(team.Number, map.CountOf(team.Number))
        {
            Giving = map.Holders.Count(holder => holder.IsMoving && holder.Team == team.Number),
            Taking = map.Holders.Count(holder => holder.IsMoving && holder.Taker == team.Number),
            HasLeftovers = team.HasLeftovers,
            IsLeaving = team.IsLeaving,
        })];
}
