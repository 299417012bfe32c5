namespace CasPaxos.Postgres;

/// <summary>Identifies the acceptor that a database holds. It is checked before any request is sent (rule 5).</summary>
/// <param name="ClusterId">The cluster.</param>
/// <param name="Slot">The slot's number in the cluster's configuration.</param>
/// <param name="Incarnation">The random id that the init has written into the database.</param>
internal sealed record SlotIdentity(Guid ClusterId, int Slot, Guid Incarnation);
