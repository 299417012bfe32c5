namespace CasPaxos.Orleans;

/// <summary>Status of one acceptor grain.</summary>
/// <param name="Shard">The stripe of the keys that it serves.</param>
/// <param name="Silo">
/// The silo that it answered from. If it did not answer, the silo where it would be placed. Null if there is none, or
/// if the caller may not see it.
/// </param>
/// <param name="Reachable">True if it answered.</param>
/// <param name="AtHome">True if the label of that silo names the slot.</param>
[GenerateSerializer, Immutable, Alias("caspaxos.AcceptorStatusInfo")]
public sealed record AcceptorStatusInfo(
    [property: Id(0)] int Shard,
    [property: Id(1)] string? Silo,
    [property: Id(2)] bool Reachable,
    [property: Id(3)] bool AtHome);
