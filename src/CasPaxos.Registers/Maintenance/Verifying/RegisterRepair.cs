using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Proposers;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Registers.Maintenance;

/// <summary>Copies the newest record of a register to all slots. Its version and its ETag stay.</summary>
/// <remarks>
/// A <see cref="Rewriter"/> does the work. This class only delays and drops its messages, as a network may. So a repair
/// is as safe as any rewrite, whatever the earlier look at the copies has shown.
/// </remarks>
internal static class RegisterRepair
{
    private static readonly AcceptorReply Dropped = new AcceptorReply.Failed(MayHaveTakenEffect: false, "not asked");

    /// <returns>The slots that hold the current record afterwards; none if the repair failed.</returns>
    public static async Task<SlotSet> RunAsync(
        RegisterClient registers, Configuration configuration, RegisterCopies copies)
    {
        configuration = configuration.For(copies.Key);
        var silent = configuration.Halves[0].Slots.Except(CopyReader.SlotsOf(copies.Rows));

        // A contradiction would stop the rewriter. A quorum has outvoted these copies, so they only get the accept.
        var withoutVote = silent.Union(copies.SlotsThatAre(CopyState.Contradictory));
        var rewriter = registers.Slots.NewRewriter(copies.Key, configuration);
        var (effects, hasNewest) = (rewriter.Begin(), false);
        while (effects.OfType<Effect.Send>().ToArray() is [var first, ..] sends)
        {
            // If rows were put back by hand, a quorum may lack the newest record. It must not overwrite the last copy.
            var prepares = first.Request is AcceptorRequest.Prepare;
            if (!prepares && !hasNewest)
            {
                return default;
            }

            var replies = await Task.WhenAll(sends.Select(async send => (
                send.Slot,
                Reply: (prepares ? withoutVote : silent).Contains(send.Slot)
                    ? Dropped
                    : await registers.Slots.AskAsync(copies.Key, configuration, send.Slot, send.Request))));
            hasNewest = replies.Any(one => copies.Holders.Contains(one.Slot) && one.Reply is AcceptorReply.Promised);
            effects = [.. replies.SelectMany(one => rewriter.Receive(one.Slot, first.Attempt, one.Reply))];
        }

        return effects.OfType<Effect.Rewrite>().SingleOrDefault() is { Result: RewriteResult.Rewritten } end
            ? configuration.All.Except(end.Behind)
            : default;
    }
}
