namespace CasPaxos.Registers;

/// <summary>The results of a sweep.</summary>
/// <param name="Erased">Registers that no acceptor holds any more.</param>
/// <param name="TooYoung">Deleted too recently to be erased.</param>
/// <param name="Incomplete">Registers to try again later, because an acceptor was down or behind.</param>
/// <param name="Promises">Erased rows of single acceptors that held only a promise.</param>
/// <param name="Repaired">Repaired registers, which some acceptors lacked or had an older value of.</param>
/// <param name="Denied">
/// Why an acceptor does not let this client erase: its login lacks a right. Null if no acceptor refused. The deleted
/// registers then stay until a client that has the right erases them.
/// </param>
public readonly record struct ErasureCounts(
    long Erased, long TooYoung, long Incomplete, long Promises = 0, long Repaired = 0, string? Denied = null);
