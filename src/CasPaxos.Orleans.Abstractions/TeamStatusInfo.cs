using CasPaxos.Partitions;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Orleans;

/// <summary>Nodes that hold the same share of the registers.</summary>
/// <param name="Number">0 for the first team, which also keeps the cluster's own registers.</param>
/// <param name="Slots">Its slots.</param>
/// <param name="Quorum">How many of them every operation on its registers needs.</param>
/// <param name="Partitions">How many of the 4,096 partitions it has.</param>
[GenerateSerializer, Immutable, Alias("caspaxos.TeamStatusInfo")]
public sealed record TeamStatusInfo(
    [property: Id(0)] int Number,
    [property: Id(1)] IReadOnlyList<int> Slots,
    [property: Id(2)] int Quorum,
    [property: Id(3)] int Partitions)
{
    /// <summary>How many of its partitions it is handing over.</summary>
    [Id(4)]
    public int Giving { get; init; }

    /// <summary>How many further partitions it is taking.</summary>
    [Id(5)]
    public int Taking { get; init; }

    /// <summary>True until its nodes have dropped the rows of partitions that are no longer theirs.</summary>
    [Id(6)]
    public bool HasLeftovers { get; init; }

    /// <summary>True if it is being drained.</summary>
    [Id(7)]
    public bool IsLeaving { get; init; }

    /// <summary>The votes of its slots, in their order; null if each has one. The quorum then counts votes.</summary>
    [Id(8)]
    public IReadOnlyList<int>? Weights { get; init; }

    /// <summary>True if a change of it is under way, and the slots that serve are no quorum of each half.</summary>
    [Id(9)]
    internal bool LacksOtherQuorum { get; init; }

    internal Half Quorums => Half.Of(SlotSet.Of(Slots), Weights, Quorum, Quorum);

    /// <summary>Its part of all registers, for people.</summary>
    internal string Share => ShareOf(Partitions);

    /// <summary>What it is doing, for people.</summary>
    internal string Activity => Giving > 0 ? $"gives {Giving}"
        : Taking > 0 ? $"takes {Taking}"
        : IsLeaving ? "is drained"
        : HasLeftovers ? "has leftovers"
        : "-";

    internal static string ShareOf(int partitions) =>
        FormattableString.Invariant($"{100.0 * partitions / ClusterTeam.PartitionCount:0.0} %");

    /// <returns>Null unless the cluster has grown.</returns>
    internal static TeamStatusInfo[]? Of(Configuration configuration) => configuration.Map is null
        ? null
        : [.. ClusterTeam.Of(configuration).Zip(
            configuration.Teams,
            static (team, view) => Of(team, view.All.ToList(), view.ReadQuorum) with { Weights = view.ListWeights() })];

    /// <summary>The only team of a cluster that has never grown.</summary>
    internal static TeamStatusInfo OfWhole(Configuration configuration) =>
        new(0, configuration.All.ToList(), configuration.ReadQuorum, ClusterTeam.PartitionCount);

    internal static TeamStatusInfo Of(ClusterTeam team, IReadOnlyList<int> slots, int quorum) =>
        new(team.Number, slots, quorum, team.Partitions)
        {
            Giving = team.Giving,
            Taking = team.Taking,
            HasLeftovers = team.HasLeftovers,
            IsLeaving = team.IsLeaving,
        };

    internal bool HasQuorum(IEnumerable<int> serving) => !LacksOtherQuorum && Quorums.IsReadQuorum(SlotSet.Of(serving));
}
