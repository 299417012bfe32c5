using CasPaxos.Acceptors;
using CasPaxos.Proposers;
using CasPaxos.Records;

namespace CasPaxos.Erasing;

/// <summary>
/// Erases one deleted register from all acceptors (paper §3.1, with floors instead of ages; rules 15, 16 and 19).
/// </summary>
/// <remarks>
/// The eraser sends a prepare to all acceptors, not only to a quorum, and checks that the current record is a
/// tombstone. It then sends this tombstone to all acceptors again, in an accept with one ballot t. Finally each
/// acceptor erases its row, if t is still its accepted ballot. An acceptor that still had an older value could bring it
/// back (trap T-G3).
/// The accept also replaces damaged values, if a quorum of the other slots has shown the current record.
/// </remarks>
internal sealed class Eraser : RegisterTask
{
    private readonly Position? _tombstone;
    private long _version; // Of the tombstone.

    /// <summary>Makes an eraser for one erasure of one register.</summary>
    /// <param name="key">The register.</param>
    /// <param name="id">Random and new (rule 7).</param>
    /// <param name="counter">The counter at which its ballots start. A hint: see <see cref="Proposer"/>.</param>
    /// <param name="configuration">The acceptors.</param>
    /// <param name="settings">Only the phase timeout is used.</param>
    /// <param name="tombstone">
    /// The position of the tombstone that the caller has seen for long enough. No other tombstone is erased. Null
    /// erases any.
    /// </param>
    public Eraser(
        RegisterKey key,
        ProposerId id,
        long counter,
        Configuration configuration,
        ProposerSettings settings,
        Position? tombstone = null)
        : base(key, id, counter, configuration, settings) => _tombstone = tombstone;

    private protected override void OnTimeout() => GiveUp();

    private protected override void GiveUp() => End(ErasureResult.Incomplete);

    private protected override void OnReply(int slot, AcceptorReply reply)
    {
        switch (Request, reply)
        {
            case (AcceptorRequest.Prepare, AcceptorReply.Promised promised):
                Promises.TryAdd(slot, promised.AcceptedBallot, promised.Value, promised.VersionFloor);
                break;
            case (AcceptorRequest.Prepare, AcceptorReply.Refused refused) when TryOutbid(refused):
                return;
            case (AcceptorRequest.Accept, AcceptorReply.Accepted):
            case (AcceptorRequest.Erase, AcceptorReply.Erased):
                break;
            default:
                End(reply is AcceptorReply.Denied ? ErasureResult.Denied : ErasureResult.Incomplete);
                return;
        }

        if (Outstanding.Count == 0)
        {
            Proceed();
        }
    }

    private void Proceed()
    {
        switch (Request)
        {
            case AcceptorRequest.Prepare when !Configuration.IsPrepareQuorum(Promises.Slots):
                GiveUp(); // Too many values are damaged to find the current record.
                break;
            case AcceptorRequest.Prepare:
                Prepared(Promises.Highest);
                break;
            case AcceptorRequest.Accept accept:
                Invariant.Require(
                    accept.Ballot == Ballot && RecordCodec.IsTombstone(accept.Value.Span),
                    "only a tombstone is erased");
                Ask(new AcceptorRequest.Erase(Configuration.Epoch, Ballot, _version));
                break;
            default:
                End(ErasureResult.Erased);
                break;
        }
    }

    private void Prepared(AcceptorReply.Report current)
    {
        if (current.AcceptedBallot.IsZero)
        {
            // The rows hold only promises. The floor keeps them, so such rows may be erased at any time.
            Ask(new AcceptorRequest.Erase(Configuration.Epoch, Ballot.Zero, Version: 0));
            return;
        }

        try
        {
            var record = Promises.Decode(current);

            // The position of a finalized operation is not above the tombstone's version. The version floor becomes one
            // higher. So each later request of that operation finds that the register no longer shows its result, and
            // no clock is needed.
            _version = record.Version + (record.Recent.Finalized.IsEmpty ? 0 : 1);
            if (!record.IsErasable || _version - Ballot.CounterSlack > FirstCounter)
            {
                End(ErasureResult.Live); // Or its version is implausibly high, and no acceptor would erase it.
            }
            else if (_tombstone is { } seen && seen != record.Position)
            {
                End(ErasureResult.TooYoung);
            }
            else
            {
                // The identity change, sent to all acceptors. It asks for no promise of a next ballot.
                AskToAccept(current.Value.ToArray());
            }
        }
        catch (RecordFormatException)
        {
            End(ErasureResult.Live); // A newer version may have written the record, so it is not erased.
        }
    }

    private void End(ErasureResult result) => End(new Effect.Erasure(result));
}
