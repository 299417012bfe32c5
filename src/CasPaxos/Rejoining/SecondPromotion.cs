namespace CasPaxos.Rejoining;

/// <summary>
/// Decides about a standby that was promoted while another replica was rejoining, so that no quorum is left (rule R7).
/// It keeps its rows, because it can only lack commits that all remaining replicas have.
/// </summary>
/// <param name="Current">A configuration that the configuration register has held.</param>
/// <param name="FirstSlot">The replica whose rejoin was interrupted.</param>
/// <param name="First">Its database.</param>
/// <param name="SecondSlot">The replica that was promoted afterwards.</param>
/// <param name="Second">Its database.</param>
internal sealed record SecondPromotion(
    Configuration Current, int FirstSlot, RejoinCandidate First, int SecondSlot, RejoinCandidate Second)
{
    /// <summary>The replicas that must all serve.</summary>
    public SlotSet Intact => Without(Voters, SecondSlot);

    /// <summary>True if the second database may keep its rows, once the first one has its next claim.</summary>
    /// <remarks>It must not be so heavy that a listing of its rows alone counts as complete.</remarks>
    public bool IsSafe => RejoinRules.IsPossible(Current, FirstSlot) && RejoinRules.IsPossible(Current, SecondSlot)
        && HasFirstNeverVoted && HasSecondTheFence
        && Second.ServerProblem is null && Intact.Count > 0 && Intact.ToList().TrueForAll(IsInEveryQuorum);

    private SlotSet Voters => RejoinRules.SourcesOf(Current, FirstSlot);

    private Guid Unvoted => Current.Incarnations[FirstSlot];

    /// <summary>In another start, the claim may be that of a copy whose original has voted.</summary>
    private bool HasFirstNeverVoted =>
        First.ValidClaim is { } claim && (claim.Incarnation == Unvoted || claim.Unvoted == Unvoted);

    /// <summary>A standby has a prefix of the commits. A dump may lack any of them.</summary>
    private bool HasSecondTheFence => Second.Epoch == Current.Epoch && (Second.Claim is { } claim
        ? KeepsRows(claim) && claim.Formers.Contains(Current.Incarnations[SecondSlot])
        : Second.IsPromoted && Second.Incarnation == Current.Incarnations[SecondSlot]);

    /// <summary>True if a database has had its fence as a second one, and votes without a reconciliation.</summary>
    /// <remarks>A later fence may be an ordinary one, after the first database has voted.</remarks>
    public static bool MayVote(Configuration current, int slot, RejoinCandidate found) =>
        found.ValidClaim is { } claim && KeepsRows(claim) && current.Incarnations[slot] == claim.Incarnation
        && current.Epoch == found.Epoch + 1;

    /// <summary>True for the claim of a second database.</summary>
    public static bool KeepsRows(RejoinClaim claim) => claim.Unvoted is { } other && !claim.Formers.Contains(other);

    /// <summary>Returns the claim that stops the interrupted rejoin, which may still be running elsewhere.</summary>
    public RejoinClaim ClaimOfFirst(Guid fresh) => First.Claim!.Unvoted == Unvoted
        ? First.Claim
        : new(fresh, First.Start, [.. First.Claim.Formers, First.Incarnation], Unvoted);

    public RejoinClaim ClaimOfSecond(Guid fresh) =>
        Second.ValidClaim ?? RejoinRules.ClaimOf(Second, fresh) with { Unvoted = Unvoted };

    private static SlotSet Without(SlotSet slots, int slot) => slots.Except(default(SlotSet).With(slot));

    private bool IsInEveryQuorum(int slot) =>
        !Current.IsPrepareQuorum(Without(Voters, slot)) && !Current.IsAcceptQuorum(Without(Voters, slot));
}
