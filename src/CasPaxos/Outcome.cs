namespace CasPaxos;

/// <summary>The result of an operation: exactly what is known (rule 11). Closed hierarchy.</summary>
public closed record Outcome
{
    /// <summary>
    /// The operation took effect exactly once, and is durable at an accept quorum. For a read: a quorum agrees on the
    /// state.
    /// </summary>
    /// <param name="ETag">
    /// The state that the operation made; for a read, the state that it saw. <see cref="ETag.Absent"/> for a recovered
    /// operation that changed nothing, or whose register has since been deleted and created again: that state has no
    /// ETag any more.
    /// </param>
    /// <param name="Current">
    /// What the register holds right after the operation or, if <paramref name="Recovered"/>, at the time of the
    /// answer.
    /// </param>
    /// <param name="Recovered">
    /// An earlier request of the operation was applied. Others may have changed the register since.
    /// </param>
    /// <param name="Final">
    /// True if no other request of the operation can take effect later. False only for a custom change that changed
    /// nothing; see <see cref="Refused"/>.
    /// </param>
    /// <param name="Created">True if the register did not exist before the operation, and existed after it.</param>
    public sealed record Applied(
        ETag ETag, Snapshot Current, bool Recovered = false, bool Final = true, bool Created = false) : Outcome
    {
        /// <summary>
        /// The position of the register, also if it does not exist. A new operation can use it as its
        /// <see cref="Operation.FirstPosition"/>. Null if the answer does not contain it.
        /// </summary>
        public Position? Position { get; init; }

        /// <summary>The fence of the register; null if it has none (rule 26).</summary>
        public FencingToken? Fence { get; init; }

        /// <summary>
        /// About how long the register still lives; null if it does not expire, and after a possibly stale read.
        /// </summary>
        public TimeSpan? TimeToLive { get; init; }

        /// <summary>The deadline as it is stored. Only the process of the proposer knows it.</summary>
        internal Records.Lifetime? Lifetime { get; init; }
    }

    /// <summary>
    /// The operation did not fit the state of the register and had no effect. If <paramref name="Final"/>, it never
    /// will. This is not a failure of the service.
    /// </summary>
    /// <param name="Reason">Why it was refused.</param>
    /// <param name="Current">The state of the register, with the same guarantee as a read.</param>
    /// <param name="Recovered">
    /// An earlier request was refused for this reason. Others may have changed the register since, so that the
    /// operation might fit now.
    /// </param>
    /// <param name="Final">
    /// True if no other request of the operation can take effect later. This is certain if the expected ETag can never
    /// return, and for a retry as long as the record has room to finalize the operation. If false, only this request is
    /// over. That matters only to a caller that has sent another request which may still be in flight.
    /// </param>
    public sealed record Refused(
        RefusalReason Reason, Snapshot Current, bool Recovered = false, bool Final = true) : Outcome;

    /// <summary>
    /// The operation may take effect now, later or never: an accept was sent, and no quorum answered.
    /// </summary>
    /// <param name="Id">To learn the outcome, retry with this id and <paramref name="RetryPosition"/>.</param>
    /// <param name="RetryPosition">The position of the register before the first request of the operation.</param>
    /// <param name="Reason">Human-readable description.</param>
    public sealed record Unknown(OperationId Id, Position RetryPosition, string Reason) : Outcome
    {
        /// <summary>That of the operation. A retry without it would make the register permanent.</summary>
        internal TimeSpan? TimeToLive { get; init; }
    }

    /// <summary>No quorum could be reached in time. Nothing was accepted anywhere, and nothing will be.</summary>
    /// <param name="Reason">Human-readable description.</param>
    /// <param name="Overtaken">
    /// Since <see cref="Operation.FirstPosition"/>, the register has changed more often than its record shows. Another
    /// attempt from the current position may succeed. An earlier request of this operation may have been applied.
    /// </param>
    /// <param name="Unreadable">
    /// A slot holds a value that is damaged or was written by a newer version. Another attempt would fail too.
    /// </param>
    public sealed record Unavailable(string Reason, bool Overtaken = false, bool Unreadable = false) : Outcome
    {
        /// <summary>True if an attempt was outbid by another proposer. Only this process knows it.</summary>
        internal bool WasOutbid { get; init; }
    }

    /// <summary>
    /// A custom change threw an exception (rule 14). The register is unchanged, and the operation is not retried.
    /// </summary>
    /// <param name="Exception">The exception that the change threw.</param>
    public sealed record Faulted(Exception Exception) : Outcome;
}
