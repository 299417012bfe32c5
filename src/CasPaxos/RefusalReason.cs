namespace CasPaxos;

/// <summary>Why a change was refused. Records store the numbers, so new reasons are added at the end.</summary>
public enum RefusalReason
{
    /// <summary>Create: the register exists.</summary>
    Exists,

    /// <summary>Delete: the register does not exist.</summary>
    Absent,

    /// <summary>The ETag is not the expected one.</summary>
    ETagMismatch,

    /// <summary>Increment: the payload is not a 64-bit number in decimal digits.</summary>
    NotANumber,

    /// <summary>Increment: the sum is not a 64-bit number.</summary>
    Overflow,

    /// <summary>The new value would exceed the size limit.</summary>
    TooLarge,

    /// <summary>A custom change refused.</summary>
    Custom,

    /// <summary>
    /// The name of the operation was already used for another request: see <see cref="OperationId.Of"/>.
    /// </summary>
    IdReused,

    /// <summary>The fence of the register does not admit <see cref="Operation.Token"/> (rule 26).</summary>
    Fenced,
}
