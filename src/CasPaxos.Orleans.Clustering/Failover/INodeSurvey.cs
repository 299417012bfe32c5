namespace CasPaxos.Orleans.Failover;

/// <summary>Knows which silo runs which node. Only a cluster with nodes has this service.</summary>
internal interface INodeSurvey
{
    /// <summary>Asks all slots. It waits only briefly for those that no quorum without the suspect needs.</summary>
    Task<SlotSurvey> TakeAsync(SiloAddress? suspect, CancellationToken cancellationToken);

    /// <summary>Returns the slot of a silo's node; null if it has none, or if that is not known.</summary>
    int? FindSlot(SiloAddress silo);

    /// <summary>Returns the address of a slot's node; null if it is no node.</summary>
    Uri? FindAddress(int slot);

    /// <summary>True if a survey has found another process on the store that this silo had.</summary>
    bool HasSuccessor(SiloAddress silo);
}
