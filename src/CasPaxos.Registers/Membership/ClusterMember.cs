namespace CasPaxos.Registers.Membership;

/// <summary>A member of a cluster.</summary>
/// <param name="Slot">The number of its slot. It never changes.</param>
/// <param name="Address">Where its store is, without secrets; null if the cluster does not know it.</param>
/// <param name="State">Whether it joins or leaves.</param>
public sealed record ClusterMember(int Slot, string? Address, MemberState State)
{
    /// <summary>The number of its team. It is 0 unless the cluster has grown.</summary>
    public int Team { get; init; }

    /// <summary>Its votes in the quorums of its team. During a change: after it, unless the member leaves.</summary>
    public int Weight { get; init; } = 1;
}
