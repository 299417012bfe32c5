namespace CasPaxos.Registers;

/// <summary>
/// Registers for applications. A <see cref="RegisterClient"/> uses acceptors directly; other implementations call a
/// service that has such a client. <see cref="RegisterOperations"/> has a method for each kind of operation. Safe for
/// concurrent use.
/// </summary>
public interface IRegisterClient
{
    /// <summary>The clock that measures timeouts.</summary>
    TimeProvider Time { get; }

    /// <summary>Applies an operation.</summary>
    /// <param name="key">The register.</param>
    /// <param name="operation">The operation and its id.</param>
    /// <param name="timeout">Longest wait, at most 10 min; null for the timeout of the options.</param>
    /// <param name="cancellationToken">Stops waiting. It does not undo an accept in flight.</param>
    /// <returns>What is known about the operation.</returns>
    /// <exception cref="ArgumentException">
    /// The value is over the limit, or the change is unknown. Nothing is sent.
    /// </exception>
    /// <exception cref="RegisterCanceledException">
    /// The token was cancelled. The outcome in the exception says what is known.
    /// </exception>
    Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns the last state that the client, or its service, has seen, without asking any acceptor. If it remembers
    /// none, it does a linearizable read. Others may have changed the register since (rule 13).
    /// </summary>
    Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default);

    /// <summary>Lists a page of registers, with or without their values.</summary>
    /// <param name="query">Which registers to list, and what to return of them.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <remarks>
    /// The presence and the value of each register are linearizable on their own, at some moment of the call. A
    /// register that exists during the whole call is listed, and one that is absent during the whole call is not. The
    /// page as a whole is not a snapshot.
    /// Cost: one scan of the acceptors, without a commit. Registers on which the acceptors disagree are read again, all
    /// of a page together. If an acceptor lags behind, it is repaired, which costs a commit.
    /// </remarks>
    /// <exception cref="ArgumentException">The query is outside its limits. Nothing is sent.</exception>
    Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default);

    /// <summary>
    /// Makes the exception that typed registers throw for a failure, or for the refusal of a fence.
    /// </summary>
    Exception ToException(RegisterKey key, Outcome outcome);
}
