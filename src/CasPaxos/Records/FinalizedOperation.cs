namespace CasPaxos.Records;

/// <summary>
/// Records that an operation had no effect and never will. It is written if a retry was refused or changed nothing
/// while an earlier request could still take effect. No request of the operation is applied after that (rule 12).
/// </summary>
/// <param name="Id">The operation.</param>
/// <param name="Version">The version of the register at that time.</param>
/// <param name="Refusal">Why the operation was refused; null if it succeeded without a change.</param>
internal readonly record struct FinalizedOperation(OperationId Id, long Version, RefusalReason? Refusal);
