namespace CasPaxos.Acceptors;

/// <summary>What every decision of an acceptor must keep, whatever its row and the request are.</summary>
internal static class AcceptorInvariants
{
    /// <summary>
    /// Returns the decision, or a failure without a write in its place. It does not throw, because a store decides
    /// about the requests of many callers in one transaction.
    /// </summary>
    public static Decision Check(in AcceptorState before, AcceptorRequest request, in Decision decision) =>
        FindBroken(before, request, decision.Reply, decision.Persist ?? before) is { } name
            // Another copy of the request may have taken effect (rule 22).
            ? new(new AcceptorReply.Failed(MayHaveTakenEffect: true, Invariant.Report(name).Message))
            : decision;

    private static string? FindBroken(
        in AcceptorState before, AcceptorRequest request, AcceptorReply reply, in AcceptorState after)
    {
        if (after.Promised < before.Promised)
        {
            return "the promise of an acceptor never falls";
        }

        if (after.Floor < before.Floor || after.VersionFloor < before.VersionFloor)
        {
            return "the floors of an acceptor never fall";
        }

        return (request, reply) switch
        {
            (AcceptorRequest.Prepare prepare, AcceptorReply.Promised)
                when after.Promised != prepare.Ballot || after.Accepted != before.Accepted =>
                "an acceptor keeps the promise that it gives, and the vote that it has",
            (AcceptorRequest.Accept accept, AcceptorReply.Accepted)
                when after.Accepted != accept.Ballot || accept.Ballot < before.Accepted =>
                "an acceptor keeps the vote that it gives, and its votes only rise",
            _ => null,
        };
    }
}
