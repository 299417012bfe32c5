namespace CasPaxos.Registers.Slots;

/// <summary>The consent of a node that a cluster fills its store, if this is empty.</summary>
/// <param name="ClusterId">The cluster that the node has found through its own settings.</param>
/// <param name="IsSpare">False if it may only take the place of a member at its own address.</param>
/// <param name="FreeBytes">The room on its disk.</param>
internal sealed record StoreOffer(Guid ClusterId, bool IsSpare, long FreeBytes)
{
    /// <summary>True if its silo is active.</summary>
    public bool MayFormTeam { get; init; }
}
