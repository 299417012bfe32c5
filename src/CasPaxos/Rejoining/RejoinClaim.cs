namespace CasPaxos.Rejoining;

/// <summary>The note in a store that is rejoining. The store answers no request while it has one (rule R2).</summary>
/// <param name="Incarnation">Random and new. The store has it from the claim on.</param>
/// <param name="Start">The <see cref="RejoinCandidate.Start"/> at the claim. It is void in any other.</param>
/// <param name="Formers">The incarnations that the store has had since it last served.</param>
/// <param name="Unvoted">
/// Null unless it is one of the two claims of a <see cref="SecondPromotion"/>. Then it is the incarnation of the
/// interrupted rejoin, which has never voted and never will.
/// </param>
internal sealed record RejoinClaim(Guid Incarnation, string Start, IReadOnlyList<Guid> Formers, Guid? Unvoted = null);
