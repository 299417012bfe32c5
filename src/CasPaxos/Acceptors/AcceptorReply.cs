namespace CasPaxos.Acceptors;

/// <summary>The reply of an acceptor. Closed hierarchy; no default value means success.</summary>
public closed record AcceptorReply
{
    /// <summary>The promise is durable.</summary>
    /// <param name="AcceptedBallot">The ballot accepted last; zero if none.</param>
    /// <param name="Value">The value accepted with it; empty if none.</param>
    /// <param name="VersionFloor">
    /// If nothing is accepted: the database's version floor (rule 19). The register is absent at this version or a
    /// later one.
    /// </param>
    public sealed record Promised(Ballot AcceptedBallot, ReadOnlyMemory<byte> Value, long VersionFloor = 0)
        : AcceptorReply;

    /// <summary>The value is accepted and durable.</summary>
    /// <param name="Promise">
    /// The ballot that the acceptor has now promised. The proposer's next ballot is confirmed only if it is this one.
    /// </param>
    public sealed record Accepted(Ballot Promise) : AcceptorReply;

    /// <summary>A prepare or an accept was refused. Nothing changed.</summary>
    /// <param name="Winner">The greatest ballot that the acceptor knows for the register.</param>
    /// <param name="AcceptedBallot">
    /// The greatest ballot that the acceptor can ever have accepted for the register: see
    /// <see cref="AcceptorState.AcceptedAtMost"/>. An accept above it has had no effect here, and never will.
    /// </param>
    public sealed record Refused(Ballot Winner, Ballot AcceptedBallot) : AcceptorReply;

    /// <summary>The reply to a read. The database was read for this request.</summary>
    /// <param name="AcceptedBallot">The ballot accepted last; zero if none.</param>
    /// <param name="Value">The value accepted with it; empty if none.</param>
    /// <param name="VersionFloor">If nothing is accepted: the database's version floor (rule 19).</param>
    public sealed record Report(Ballot AcceptedBallot, ReadOnlyMemory<byte> Value, long VersionFloor = 0)
        : AcceptorReply;

    /// <summary>
    /// A promise or a report without most of its value; see <see cref="Summaries"/>. It is a vote only together with a
    /// copy of the value from another slot (rule 13).
    /// </summary>
    /// <param name="IsPromise">True for the reply to a prepare.</param>
    /// <param name="AcceptedBallot">The ballot accepted last.</param>
    /// <param name="Head">The beginning of the value, with the checksum of all of it.</param>
    /// <param name="Length">The length of the whole value.</param>
    public sealed record Summary(bool IsPromise, Ballot AcceptedBallot, ReadOnlyMemory<byte> Head, int Length)
        : AcceptorReply;

    /// <summary>The acceptor has no row for the register, or no longer has one.</summary>
    public sealed record Erased : AcceptorReply;

    /// <summary>
    /// The register was not erased: another ballot was accepted since, or the register is not deleted.
    /// </summary>
    /// <param name="AcceptedBallot">The ballot accepted last.</param>
    public sealed record Kept(Ballot AcceptedBallot) : AcceptorReply;

    /// <summary>The request is of an older configuration. Nothing changed (rule 6).</summary>
    /// <param name="Epoch">The epoch that the acceptor knows.</param>
    public sealed record Fenced(long Epoch) : AcceptorReply;

    /// <summary>
    /// The request is of a newer configuration than the acceptor knows. Nothing changed. An acceptor does not learn an
    /// epoch from a message: otherwise any sender could fence all proposers. The host of the sender gives it the whole
    /// configuration (<see cref="StoreState.Adopt"/>), and repeats the request.
    /// </summary>
    /// <param name="Epoch">The epoch that the acceptor knows.</param>
    public sealed record Behind(long Epoch) : AcceptorReply;

    /// <summary>
    /// The acceptor works, but refuses this request of this client: a right is missing, or the request is malformed.
    /// Nothing changed.
    /// </summary>
    /// <param name="Reason">Human-readable: what is wrong and what to do. Contains no secrets.</param>
    public sealed record Denied(string Reason) : AcceptorReply;

    /// <summary>The acceptor did not answer, because of the connection, the server or a limit.</summary>
    /// <param name="MayHaveTakenEffect">
    /// False only if the request certainly did not reach the acceptor, and never will.
    /// </param>
    /// <param name="Reason">Human-readable: what happened. Contains no secrets.</param>
    public sealed record Failed(bool MayHaveTakenEffect, string Reason) : AcceptorReply;
}
