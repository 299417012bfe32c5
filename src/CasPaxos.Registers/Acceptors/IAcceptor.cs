using CasPaxos.Acceptors;

namespace CasPaxos.Registers.Acceptors;

/// <summary>
/// One acceptor: the interface between the protocol and storage (docs/internals/architecture.md, Layers). The proposer
/// treats all implementations alike. Safe for concurrent use.
/// </summary>
public interface IAcceptor
{
    /// <summary>Answers a batch of requests, each by the rules of <see cref="Acceptor.Decide"/>.</summary>
    /// <param name="batch">
    /// One or more calls of one <see cref="Lane"/> and one epoch. A register may occur more than once. Its calls take
    /// effect in their order.
    /// </param>
    /// <param name="cancellationToken">
    /// Stops waiting. Requests that were sent may still take effect, and the exception says so.
    /// </param>
    /// <returns>One reply for each call, in the order of the batch. A positive reply is durable (rule 3).</returns>
    /// <exception cref="AcceptorUnavailableException">
    /// The batch was not answered. The exception says whether it may take effect.
    /// </exception>
    Task<IReadOnlyList<AcceptorReply>> AskAsync(IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken);

    /// <summary>Lists the acceptor's rows, in the byte order of keys.</summary>
    /// <exception cref="AcceptorUnavailableException">
    /// The acceptor did not answer, or its epoch is not that of the request. A change of the configuration relies on
    /// this: after a page, the acceptor takes part in no attempt of an older epoch (rule 18).
    /// </exception>
    Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken);

    /// <summary>
    /// Gives the acceptor a configuration. If it is newer than that of the acceptor, the acceptor adopts it durably
    /// (rule 18).
    /// </summary>
    /// <param name="configuration">
    /// A configuration that the cluster uses or has used. It must never be one that was only planned.
    /// </param>
    /// <param name="cancellationToken">Stops waiting. The acceptor may still adopt the configuration.</param>
    /// <returns>
    /// The configuration that the acceptor had before; null if it had none. If it is newer than
    /// <paramref name="configuration"/>, the caller should use it from now on.
    /// </returns>
    /// <exception cref="AcceptorUnavailableException">
    /// The acceptor did not answer, or the two configurations contradict each other.
    /// </exception>
    /// <remarks>
    /// The default is for an acceptor of a cluster whose members never change: it stays in epoch 1 and adopts nothing.
    /// An acceptor that wraps another one must pass this call on.
    /// </remarks>
    Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
        Task.FromResult<Configuration?>(configuration);
}
