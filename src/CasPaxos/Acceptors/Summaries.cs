using CasPaxos.Records;

namespace CasPaxos.Acceptors;

/// <summary>
/// Keeps values off the network. A proposer gets a value from the slot in its own process, and needs to know from the
/// others only that they hold the same (rule 13).
/// </summary>
internal static class Summaries
{
    /// <summary>Returns a summary in place of a reply, if the request allows it; otherwise the reply.</summary>
    /// <param name="key">The register.</param>
    /// <param name="request">The request.</param>
    /// <param name="reply">The whole reply.</param>
    /// <param name="bytesMin">Shorter values stay. They would not be worth the wait for another slot.</param>
    public static AcceptorReply Shorten(RegisterKey key, AcceptorRequest request, AcceptorReply reply, int bytesMin)
    {
        ArgumentNullException.ThrowIfNull(request);
        var (accepted, value) = reply switch
        {
            AcceptorReply.Promised promised => (promised.AcceptedBallot, promised.Value),
            AcceptorReply.Report report => (report.AcceptedBallot, report.Value),
            _ => default,
        };

        // A damaged value is sent whole, so that the proposer denies it a vote and reports it (rule 21).
        return request.AllowsSummary && value.Length > RecordHead.BytesMax && value.Length >= bytesMin
            && new ValueChecksum(key).IsIntact(value.Span, accepted)
                ? new AcceptorReply.Summary(
                    reply is AcceptorReply.Promised, accepted, value[..RecordHead.BytesMax], value.Length)
                : reply;
    }
}
