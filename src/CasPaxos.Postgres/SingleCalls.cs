using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Postgres;

/// <summary>Keeps one malformed call from failing the others of its batch.</summary>
internal static class SingleCalls
{
    /// <summary>
    /// Sends the calls of a batch one by one, after the batch was rolled back. If one fails, the calls before it have
    /// taken effect, so only this call is reported as failed. The calls after it are not sent.
    /// </summary>
    public static async Task<IReadOnlyList<AcceptorReply>> AskEachAsync(
        IAcceptor acceptor, IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        var replies = new List<AcceptorReply>(batch.Count);
        AcceptorUnavailableException? trouble = null;
        foreach (var call in batch)
        {
            if (trouble is not null)
            {
                replies.Add(new AcceptorReply.Failed(MayHaveTakenEffect: false, trouble.Message));
                continue;
            }

            try
            {
                replies.AddRange(await acceptor.AskAsync([call], cancellationToken));
            }
            catch (AcceptorUnavailableException failure) when (replies.Count > 0)
            {
                trouble = failure;
                replies.Add(new AcceptorReply.Failed(failure.MayHaveTakenEffect, failure.Message));
            }
        }

        return replies;
    }
}
