using CasPaxos.Records;

namespace CasPaxos.Proposers;

/// <summary>An operation that waits for its answer.</summary>
internal sealed class PendingOperation(long ticket, Operation operation)
{
    private Ballot _latest; // The greatest ballot of the accepts that may apply it.
    private (long Version, OperationId Latest)? _followed; // A chosen record that contains no request of it.

    /// <summary>The caller's name for this call. Two calls may carry the same operation.</summary>
    public long Ticket { get; } = ticket;

    public Operation Operation { get; } = operation;

    /// <summary>
    /// The position of the register before any request of the operation. Null until an accept that applies the
    /// operation may have reached an acceptor.
    /// </summary>
    public Position? InDoubtSince { get; private set; } =
        operation.RetryPosition is { } since ? Earlier(since, operation.FirstPosition) : null;

    /// <summary>
    /// The position of the register before any request of the operation. Null if this is the only request, and no
    /// accept of it is in doubt.
    /// </summary>
    public Position? EarliestPosition => InDoubtSince ?? Operation.FirstPosition;

    /// <summary>True if the caller has its answer. The operation then takes part in no further attempt.</summary>
    public bool Answered { get; set; }

    /// <summary>True if one of its attempts has failed because another proposer had a higher ballot.</summary>
    public bool WasOutbid { get; set; }

    /// <summary>
    /// Remembers a record that was chosen while the operation waits. This is done only if the record neither contains
    /// nor finalizes a request with the operation's name. All later records are based on it, until the register is
    /// erased. So the rounds of other operations do not overtake this one while it waits in its own proposer's queue.
    /// </summary>
    public void TrackChosen(RegisterRecord chosen)
    {
        if (EarliestPosition is not null
            && !MayAlreadyBeIn(chosen)
            && chosen.Recent.Age(Operation.Id) is null
            && chosen.Recent.FindFinalized(Operation.Id) is null
            && !chosen.Recent.Contradict(Operation.Id)
            && chosen.Recent.Ids is [.., var latest])
        {
            _followed = (chosen.Version, latest);
        }
    }

    /// <summary>
    /// True if any request of the operation may be part of a record, although the record does not show its id.
    /// </summary>
    /// <remarks>
    /// The remembered record counts only if the new record still shows its last change, and therefore all later ones.
    /// Its version alone proves nothing. The register may have been erased and written again up to that version, also
    /// by another request of the operation.
    /// The position from which all requests started needs no such proof: no request is applied to a record of a lower
    /// version, not even after an erasure.
    /// The exception is a single request. If its accept was built on a record that was never chosen, the request
    /// continues from the lower version, which is its position from then on.
    /// </remarks>
    public bool MayAlreadyBeIn(RegisterRecord record) =>
        EarliestPosition is { } origin
        && record.MayHide(Operation.Id, origin)
        && !(IsSingle && record.Version < origin.Version)
        && !DescendsFromFollowed(record);

    /// <summary>
    /// True if no other request of the operation was sent before, or is sent before this one is answered.
    /// </summary>
    private bool IsSingle => Operation is { RetryPosition: null, FirstPosition: null };

    private bool DescendsFromFollowed(RegisterRecord record) =>
        _followed is (var version, var latest)
        && record.Recent.Age(latest) is { } age && record.Version - age == version;

    /// <summary>
    /// Remembers an accept that may have taken effect. The earliest position is kept, because it needs the most ids.
    /// <see cref="Operation.FirstPosition"/> counts too, if it is given. The accept may be built on a record that was
    /// never chosen, and another request may have been applied to a record of a lower version.
    /// </summary>
    /// <param name="position">The position on which the accept was built.</param>
    /// <param name="ballot">The ballot of the accept.</param>
    public void MarkInDoubt(Position position, Ballot ballot)
    {
        InDoubtSince = Earlier(Earlier(position, InDoubtSince), Operation.FirstPosition);
        _latest = Ballot.Max(_latest, ballot);
    }

    /// <summary>
    /// Ends the doubt if no accept of this operation was chosen, or ever will be. From then on the ids need to reach
    /// back only to the operation's next accept, not to its first one.
    /// </summary>
    /// <remarks>
    /// Proof: a read quorum has accepted <paramref name="agreed"/>. It is an accept quorum, so this ballot is chosen,
    /// and every proposal with a higher ballot is based on its record (paper §2.2). It is also a prepare quorum, so no
    /// lower ballot can be chosen any more: every accept quorum has a member that refuses it.
    /// No lower ballot with the operation was chosen earlier either. The record would be based on it and would show the
    /// operation, because it shows all changes since before the first accept.
    /// The operation's own accepts have lower ballots. So do proposals that adopted one of them: with a higher ballot,
    /// they would have found this record or a later one in their prepare quorum.
    /// This proof covers only the accepts of this request. If others may send the operation too,
    /// <see cref="Operation.FirstPosition"/> stays in force. With a <see cref="Operation.RetryPosition"/>, the ballots
    /// of earlier accepts are not known here, so the doubt stays.
    /// </remarks>
    /// <param name="agreed">The ballot that a read quorum reports as accepted last.</param>
    /// <param name="record">The record accepted with it.</param>
    public void ResolveDoubt(Ballot agreed, RegisterRecord record)
    {
        if (agreed > _latest
            && Operation.RetryPosition is null
            && InDoubtSince is { } since && !record.MayHide(Operation.Id, since)
            && record.Recent.Age(Operation.Id) is null)
        {
            InDoubtSince = null;
        }
    }

    /// <summary>The position with the lower version, which needs more ids.</summary>
    private static Position Earlier(Position one, Position? other) =>
        other is { } position && position.Version <= one.Version ? position : one;
}
