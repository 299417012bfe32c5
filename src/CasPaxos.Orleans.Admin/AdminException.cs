namespace CasPaxos.Orleans.Admin;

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
