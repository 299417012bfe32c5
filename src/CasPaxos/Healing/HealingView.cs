using CasPaxos.Reconfiguration;

namespace CasPaxos.Healing;

/// <summary>What one look at the cluster has shown.</summary>
/// <param name="Record">The value of the configuration register.</param>
/// <param name="Members">One report for each slot of the configuration.</param>
/// <param name="Empty">The nodes that offer an empty store to this cluster.</param>
internal sealed record HealingView(
    ConfigurationRecord Record, IReadOnlyList<MemberReport> Members, IReadOnlyList<EmptyNode> Empty);

/// <summary>The state of a member.</summary>
/// <param name="Slot">Its slot.</param>
/// <param name="IsNode">False for a database or a grain storage. Only an operator replaces those.</param>
/// <param name="Serves">True if it answers, and its store can be used.</param>
internal sealed record MemberReport(int Slot, bool IsNode, bool Serves)
{
    /// <summary>True if it serves, and has no warning.</summary>
    public bool IsWell { get; init; }

    /// <summary>Its zone; null if it has not told. With weights, a silent member has its last known zone.</summary>
    public string? Zone { get; init; }

    /// <summary>Its machine; null if it has not told.</summary>
    public string? Machine { get; init; }

    /// <summary>The size of its file.</summary>
    public long Bytes { get; init; }

    /// <summary>The room on its disk; null if it has not told.</summary>
    public long? FreeBytes { get; init; }
}

/// <summary>A node with an empty store.</summary>
/// <param name="Address">See <see cref="Member.Address"/>.</param>
/// <param name="Zone">Nodes of one zone can fail together.</param>
/// <param name="FreeBytes">The room for registers on its disk.</param>
/// <param name="IsSpare">False if it may only take the place of a member at its own address.</param>
internal sealed record EmptyNode(string Address, string Zone, long FreeBytes, bool IsSpare)
{
    /// <summary>Its machine; null if it has not told.</summary>
    public string? Machine { get; init; }

    /// <summary>True if its silo is active.</summary>
    public bool MayFormTeam { get; init; }
}
