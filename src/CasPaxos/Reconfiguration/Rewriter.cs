using CasPaxos.Acceptors;
using CasPaxos.Proposers;
using CasPaxos.Records;

namespace CasPaxos.Reconfiguration;

/// <summary>
/// Writes the current record of one register again, under a joint configuration (paper §2.3; rule 18).
/// </summary>
/// <remarks>
/// The rewriter prepares a new ballot at a quorum of both halves, and sends the record with the highest accepted ballot
/// to all slots. Afterwards the slots of the new half can decide alone: every one of their quorums finds this record or
/// a newer one. The record itself stays as it is, with its version, ids and ETag.
/// </remarks>
internal sealed class Rewriter : RegisterTask
{
    private readonly RegisterKey _key;
    private readonly TimeSpan _stragglerTimeout;
    private SlotSet _accepted;
    private SlotSet _implausible; // Slots whose stored ballot is damaged.
    private bool _isContested; // A slot that works has refused, so another try may find more.
    private AcceptorRequest? _hurried; // The request whose time was shortened.

    /// <summary>Makes a rewriter for one register.</summary>
    /// <param name="key">The register.</param>
    /// <param name="id">Random and new (rule 7).</param>
    /// <param name="counter">The counter at which its ballots start. A hint: see <see cref="Proposer"/>.</param>
    /// <param name="configuration">The joint configuration.</param>
    /// <param name="settings">Only the timeouts are used.</param>
    public Rewriter(
        RegisterKey key, ProposerId id, long counter, Configuration configuration, ProposerSettings settings)
        : base(key, id, counter, configuration, settings) =>
        (_key, _stragglerTimeout) = (key, settings.StragglerTimeout);

    /// <summary>
    /// True if an operator accepts that changes may be lost. If a quorum answers, but too many of its values are
    /// damaged, the newest intact value becomes the current one. Without an intact value, the register becomes absent.
    /// It gets a new ETag and a far higher version, because the lost changes may have used the next ones (rules 17 and
    /// 19). All slots that stay must answer. Default false.
    /// </summary>
    public bool AcceptsLoss { get; init; }

    /// <summary>A record with a lower version gets this one, and so a new ETag (rule 30). Default 0.</summary>
    public long VersionMin { get; init; }

    /// <summary>True if a register that exists keeps its version in spite of <see cref="VersionMin"/>.</summary>
    internal bool RaisesOnlyDeleted { get; init; }

    /// <summary>Slots that must accept the record, even if a quorum is reached without them (rule M12).</summary>
    internal SlotSet MustHold { get; init; }

    private protected override void OnTimeout() => Proceed();

    private protected override void GiveUp() => End(RewriteResult.Incomplete);

    private protected override void OnReply(int slot, AcceptorReply reply)
    {
        switch (reply)
        {
            case AcceptorReply.Promised promised:
                Promises.TryAdd(slot, promised.AcceptedBallot, promised.Value, promised.VersionFloor);
                break;
            case AcceptorReply.Accepted:
                _accepted = _accepted.With(slot);
                break;
            case AcceptorReply.Refused refused when Request is AcceptorRequest.Prepare && TryOutbid(refused):
                return;
            case AcceptorReply.Refused refused when Proposer.IsImplausible(refused.Winner, FirstCounter):
                _implausible = _implausible.With(slot);
                break;
            case AcceptorReply.Refused or AcceptorReply.Fenced or AcceptorReply.Behind:
                _isContested = true;
                break;
        }

        if (Outstanding.Count == 0)
        {
            Proceed();
        }
        else if (HasQuorum && !LacksHolder && !ReferenceEquals(_hurried, Request))
        {
            // The register is safe. The slots that are still silent get some time, so that they hold the record too.
            _hurried = Request;
            SetTimer(_stragglerTimeout);
        }
    }

    private bool HasQuorum => Request is AcceptorRequest.Prepare
        ? Configuration.IsPrepareQuorum(Promises.Slots)
        : Configuration.IsAcceptQuorum(_accepted) || IsSalvaged;

    /// <summary>A taker may have a lost leftover, which accepts nothing. The next verification reports it.</summary>
    private bool LacksHolder => Request is AcceptorRequest.Accept
        && MustHold.Except(Configuration.Holder.IsMoving ? _accepted.Union(Damaged) : _accepted).Count > 0;

    /// <summary>A row that has lost its promise accepts nothing. But it is in no later quorum either.</summary>
    private bool IsSalvaged => AcceptsLoss
        && Configuration.IsAcceptQuorum(_accepted.Union(Damaged))
        && _accepted.Intersect(Configuration.Halves[^1].Slots).Count > 0;

    private SlotSet Damaged => Promises.Damaged.Union(_implausible);

    /// <summary>True if the slots that answered would be a quorum without their damage.</summary>
    private bool IsHiddenByDamage => !HasQuorum && !_isContested && (Request is AcceptorRequest.Prepare
        ? Configuration.IsPrepareQuorum(Promises.Slots.Union(Damaged))
        : Configuration.IsAcceptQuorum(_accepted.Union(Damaged)));

    /// <summary>A slot that stays and has not answered may have the newest intact value.</summary>
    private bool MaySalvage => Request is AcceptorRequest.Prepare
        && Staying.Except(Promises.Slots.Union(Damaged)).Count == 0;

    /// <summary>The members of a giver stay in the cluster, and its taker may have nothing yet.</summary>
    private SlotSet Staying => Configuration.Holder.IsMoving ? Configuration.All : Configuration.Halves[^1].Slots;

    /// <summary>Continues when all slots have answered, or the others have had enough time.</summary>
    private void Proceed()
    {
        if (Promises.IsContradictory)
        {
            End(RewriteResult.Unreadable);
        }
        else if (IsHiddenByDamage && AcceptsLoss && MaySalvage)
        {
            Salvage();
        }
        else if (!HasQuorum || LacksHolder)
        {
            End(IsHiddenByDamage ? RewriteResult.Damaged : RewriteResult.Incomplete);
        }
        else if (VersionMin > 0 && Request is AcceptorRequest.Prepare)
        {
            Raise();
        }
        else if (Request is AcceptorRequest.Accept || Promises.AgreeingOnHighest == Configuration.All)
        {
            End(RewriteResult.Rewritten); // Enough slots hold the record, and refuse every older ballot.
        }
        else
        {
            // The record is copied as it is, so this works for records of newer versions too. An absence is written if
            // some slots did not answer: they could still accept an older change.
            var highest = Promises.Highest;
            AskToAccept(highest.AcceptedBallot.IsZero
                ? RecordCodec.Encode(Promises.Decode(highest)).Bytes.ToArray()
                : highest.Value.ToArray());
        }
    }

    private void Raise()
    {
        try
        {
            var found = Promises.Decode(Promises.Highest);
            var raised = found.IsTombstone || !RaisesOnlyDeleted ? VersionClock.Raise(_key, found, VersionMin) : null;
            AskToAccept(RecordCodec.Encode(raised ?? found).Bytes.ToArray());
        }
        catch (RecordFormatException)
        {
            End(RewriteResult.Unreadable);
        }
    }

    private void Salvage()
    {
        try
        {
            var found = Promises.Slots.Count > 0 ? Promises.Decode(Promises.Highest) : RegisterRecord.None;
            var version = VersionClock.FindAbove(Math.Max(found.Version, Configuration.Floors.Version), FirstCounter);
            var record = RegisterRecord.Absent(version) with { Fence = found.Fence };
            if (!found.IsTombstone)
            {
                record = record with
                {
                    CreationId = CreationIds.Of(Ballot, 0), IsTombstone = false, Payload = found.Payload,
                    Lifetime = found.Lifetime is { } old ? old with { Clock = 0 } : null, // A renewal may be lost.
                };
            }

            AskToAccept(RecordCodec.Encode(record).Bytes.ToArray());
        }
        catch (RecordFormatException)
        {
            End(RewriteResult.Unreadable); // A newer version wrote the record, so it is not replaced.
        }
    }

    private void End(RewriteResult result)
    {
        // Without an accept, all slots held the record already.
        var isHeldByAll = result == RewriteResult.Rewritten && Request is AcceptorRequest.Prepare;
        End(new Effect.Rewrite(result, isHeldByAll ? default : Configuration.All.Except(_accepted)));
    }
}
