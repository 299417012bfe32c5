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

/// <summary>An operation of the administration has failed. The message names the cause and the remedy.</summary>
/// <param name="failure">The kind of the failure.</param>
/// <param name="message">The cause and the remedy.</param>
[GenerateSerializer]
[Alias("CasPaxos.AdminException")]
public sealed class AdminException(AdminFailure failure, string message) : Exception(message)
{
    internal const string Refused = "Refused, nothing was changed.";

    /// <summary>The kind of the failure.</summary>
    [Id(0)]
    public AdminFailure Failure { get; } = failure;

    internal static AdminException Invalid(string message) => new(AdminFailure.InvalidInput, message);

    internal static AdminException Refuse(string why) => new(AdminFailure.Refused, $"{Refused} {why}");
}
