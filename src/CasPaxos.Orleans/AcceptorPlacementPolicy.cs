namespace CasPaxos.Orleans;

/// <summary>
/// Where the acceptor of a database or a grain storage may run while no silo of its slot is active. The acceptor of a
/// node runs only on this node.
/// </summary>
public enum AcceptorPlacementPolicy
{
    /// <summary>On any other silo, until a silo of the slot returns. This is the default, for availability.</summary>
    Preferred,

    /// <summary>Nowhere: the slot is down until one of its silos returns, except for a start or a stop.</summary>
    Strict,
}
