using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Orleans;

/// <summary>An operation failed, or its outcome is unknown. The message says what is known.</summary>
[GenerateSerializer, Alias("caspaxos.RegisterGrainException")]
public abstract class RegisterGrainException : OrleansException
{
    private protected RegisterGrainException(string message)
        : base(message)
    {
    }
}

/// <summary>Converts outcomes to exceptions.</summary>
internal static class GrainOutcomes
{
    public static Exception ToException(RegisterKey key, Outcome outcome) => outcome switch
    {
        Outcome.Unknown unknown => new RegisterGrainOutcomeUnknownException(
            $"It is not known whether operation {unknown.Id} was applied to register '{key}'. Retry it with the same " +
            $"id. {unknown.Reason}",
            unknown),
        Outcome.Unavailable unavailable => new RegisterGrainUnavailableException(
            $"Register '{key}' is unavailable, and nothing was changed: {unavailable.Reason}"),
        Outcome.Refused { Reason: RefusalReason.Fenced } fenced =>
            new RegisterGrainFencedException(new RegisterFencedException(key, fenced).Message),
        Outcome.Faulted { Exception: RegisterGrainChangeException known } => known,
        Outcome.Faulted faulted => new RegisterGrainChangeException(
            $"{faulted.Exception.GetType()}: {faulted.Exception.Message}"),
        _ => throw new ArgumentException($"{outcome} is not a failure.", nameof(outcome)),
    };

    /// <summary>Lists a page of registers. A failure becomes an exception that can cross silos.</summary>
    /// <param name="client">The registers.</param>
    /// <param name="query">The page.</param>
    /// <param name="hint">What the message adds to the reason.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="RegisterGrainUnavailableException">Too few slots have answered.</exception>
    public static async Task<RegisterPage> ListAsync(
        RegisterClient client, ListQuery query, string hint, CancellationToken cancellationToken)
    {
        try
        {
            return await client.ListAsync(query, cancellationToken);
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException or RegisterException)
        {
            throw CannotList(failure.Message + hint);
        }
    }

    public static RegisterGrainUnavailableException CannotList(string reason) =>
        new($"The registers cannot be listed now: {reason}");
}
