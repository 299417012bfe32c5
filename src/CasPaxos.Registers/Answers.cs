namespace CasPaxos.Registers;

/// <summary>For callers that send an operation once, and take every outcome but two for a failure.</summary>
internal static class Answers
{
    /// <summary>Returns the register after an operation, and the reason if the operation was refused.</summary>
    /// <exception cref="Exception">The client's exception, if it was neither applied nor refused.</exception>
    public static (Snapshot Current, RefusalReason? Refusal) AnswerOrThrow(
        this IRegisterClient client, RegisterKey key, Outcome outcome) => outcome switch
        {
            Outcome.Applied applied => (applied.Current, null),
            Outcome.Refused refused => (refused.Current, refused.Reason),
            _ => throw client.ToException(key, outcome),
        };
}
