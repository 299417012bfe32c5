namespace CasPaxos.Orleans.Admin;

/// <summary>Why an operation of the administration has failed.</summary>
public enum AdminFailure
{
    /// <summary>An argument or a file is wrong. Nothing was changed.</summary>
    InvalidInput,

    /// <summary>The operation does not fit the state of the cluster.</summary>
    Refused,

    /// <summary>Nothing is stored under the given name. Nothing was changed.</summary>
    NotFound,

    /// <summary>Too few slots have answered. Repeat the operation later.</summary>
    Unavailable,

    /// <summary>A change may or may not be applied. Repeat the operation.</summary>
    OutcomeUnknown,

    /// <summary>The operation has made no progress for too long. Remove the obstacle, and repeat it.</summary>
    Stalled,
}
