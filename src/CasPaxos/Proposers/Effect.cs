using CasPaxos.Acceptors;
using CasPaxos.Erasing;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Proposers;

/// <summary>
/// An action that a proposer asks of its host, in response to a message. Closed hierarchy. The host may carry out
/// effects in any order, with one exception: see <see cref="RequestAdmission"/>.
/// </summary>
internal closed record Effect
{
    /// <summary>Send a request. Pass the reply, or the failure to get one, to <see cref="Proposer.Receive"/>.</summary>
    /// <param name="Slot">The slot of the acceptor.</param>
    /// <param name="Attempt">To be passed back with the reply, which counts only for this attempt.</param>
    /// <param name="Request">The request to send.</param>
    /// <param name="Configuration">
    /// The configuration of the attempt. It tells which store has the slot: in a newer one, that may be another store.
    /// </param>
    public sealed record Send(int Slot, long Attempt, AcceptorRequest Request, Configuration Configuration) : Effect;

    /// <summary>
    /// Start a timer, which replaces the previous one. When it fires, call <see cref="Proposer.TimerFired"/>.
    /// </summary>
    /// <param name="Timer">To be passed back.</param>
    /// <param name="Delay">Above zero.</param>
    public sealed record SetTimer(long Timer, TimeSpan Delay) : Effect;

    /// <summary>Answer a caller. Each submitted operation is answered exactly once.</summary>
    /// <param name="Ticket">The ticket of the call.</param>
    /// <param name="Outcome">The result of the operation.</param>
    public sealed record Answer(long Ticket, Outcome Outcome) : Effect;

    /// <summary>The end of an erasure. Only an <see cref="Eraser"/> returns it, once.</summary>
    /// <param name="Result">The result of the erasure.</param>
    public sealed record Erasure(ErasureResult Result) : Effect;

    /// <summary>The end of a rewrite. Only a <see cref="Rewriter"/> returns it, once.</summary>
    /// <param name="Result">The result of the rewrite.</param>
    /// <param name="Behind">Slots that may lack the record.</param>
    public sealed record Rewrite(RewriteResult Result, SlotSet Behind) : Effect;

    /// <summary>
    /// An attempt waits for admission. Call <see cref="Proposer.Admit"/> as soon as there is room for it, now or later
    /// (rule 24). Nothing is sent before that. A <see cref="ReleaseAdmission"/> follows when the attempt has ended or
    /// is no longer wanted. These two are the only effects whose order matters.
    /// </summary>
    /// <param name="Again">
    /// True if an attempt for the same operations has already failed. Some of them may be in doubt, so they should end
    /// soon.
    /// </param>
    public sealed record RequestAdmission(bool Again) : Effect;

    /// <summary>The attempt has ended, or no longer waits for admission. Its room is free for others.</summary>
    public sealed record ReleaseAdmission : Effect;

    /// <summary>
    /// An acceptor holds a value that fails its checksum. The value does not count as an answer (rule 21). This effect
    /// is for the log and the metrics. The next accept that reaches the acceptor replaces the value.
    /// </summary>
    /// <param name="Slot">The slot of the acceptor.</param>
    public sealed record Damaged(int Slot) : Effect;

    /// <summary>
    /// A quorum of summaries has found no copy: the near slot is slow, fails or lags behind. The host should not set
    /// <see cref="Proposer.HasNearSlot"/> for a while, because each miss costs a wait and a round.
    /// </summary>
    public sealed record NearSlotMissed : Effect;

    /// <summary>
    /// An alarm: acceptors hold two different values for one ballot. The operations that found them have failed (rule
    /// 21).
    /// </summary>
    /// <param name="Ballot">The ballot that was used twice.</param>
    public sealed record Contradicted(Ballot Ballot) : Effect;

    /// <summary>
    /// An acceptor reports a newer configuration. Look for it until it is found, because each epoch is reported only
    /// once. Pass it to <see cref="Proposer.Reconfigure"/>. Until then the proposer continues, as long as a quorum
    /// answers.
    /// </summary>
    /// <param name="Epoch">The epoch of the newer configuration.</param>
    public sealed record Outdated(long Epoch) : Effect;
}
