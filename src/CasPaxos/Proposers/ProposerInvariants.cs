namespace CasPaxos.Proposers;

/// <summary>What a proposer asserts before it writes, before it answers, and after each message.</summary>
internal static class ProposerInvariants
{
    /// <param name="phase">The phase that ends; null if the accept begins the attempt.</param>
    /// <param name="prepared">The ballot of the one-round-trip path.</param>
    /// <param name="configuration">The configuration of the accept.</param>
    /// <param name="ballot">The ballot of the accept.</param>
    /// <param name="counter">The counter of the proposer.</param>
    public static void BeforeAccept(
        Phase? phase, PreparedBallot? prepared, Configuration configuration, Ballot ballot, long counter)
    {
        Invariant.Require(
            phase is PreparePhase prepare
                ? prepare.Ballot == ballot && configuration.IsPrepareQuorum(prepare.Promises.Slots)
                : prepared?.Ballot == ballot && prepared.IsConfirmed(configuration),
            "an accept has a ballot that a quorum has promised");
        Invariant.Require(ballot.Counter <= counter, "the counter of a proposer never falls");
    }

    public static void BeforeAnswers(Phase? phase, Proposal proposal) => Invariant.Require(
        phase is AcceptPhase accept
            ? accept.Proposal == proposal && accept.Configuration.IsAcceptQuorum(accept.Accepted)
            : !proposal.NeedsAccept && proposal.Record.Position == proposal.Base,
        "a change is answered only after a quorum has accepted it");

    public static void AfterMessage(Phase? phase, AdmissionState admission, int waiting, bool isBackingOff)
    {
        Invariant.Require(
            (phase is not null) == (admission == AdmissionState.Held),
            "a proposer is admitted exactly while its attempt is in flight");
        Invariant.Require(
            waiting == 0 || isBackingOff || admission != AdmissionState.None,
            "a waiting operation has an attempt or a timer ahead of it");
    }
}
