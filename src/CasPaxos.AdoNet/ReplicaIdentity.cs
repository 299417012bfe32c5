namespace CasPaxos.AdoNet;

/// <summary>Identifies the acceptor that a database must hold (rule 5).</summary>
internal sealed record ReplicaIdentity(Guid ClusterId, int Slot, Guid Incarnation);
