using CasPaxos.Acceptors;
using CasPaxos.Records;

namespace CasPaxos.Proposers;

// How a proposer evaluates reports: summaries, damaged values, contradictions, and records of unknown formats.
internal sealed partial class Proposer
{
    /// <summary>
    /// True for a ballot that no acceptor can have taken. The stored ballot is then damaged, because no checksum covers
    /// a promise. The other acceptors would refuse every higher ballot.
    /// </summary>
    /// <remarks>
    /// Acceptors take ballots up to <see cref="Ballot.CounterLimit"/>, which rises with time. A proposer has no clock,
    /// so it allows for one year since it began.
    /// </remarks>
    /// <param name="winner">The ballot that an acceptor names in a refusal.</param>
    /// <param name="first">
    /// The counter at which the proposer began, by its clock; not a counter that it reached after a refusal.
    /// </param>
    internal static bool IsImplausible(Ballot winner, long first) =>
        winner.Counter - Ballot.CounterSlack - (Ballot.CounterSlack / 100) > first;

    /// <summary>Holds a summary back until its value has arrived. The phase sees only whole replies.</summary>
    private void OnReplyOrSummary(Phase phase, int slot, AcceptorReply reply)
    {
        if (reply is AcceptorReply.Summary summary
            && ((phase as ReadPhase)?.Reports ?? (phase as PreparePhase)?.Promises) is { } reports)
        {
            (phase.Summaries ??= new HeldSummaries(phase, reports)).Add(slot, summary);
        }
        else
        {
            OnReply(phase, slot, reply);
        }

        while (_phase == phase && phase.Summaries?.TakeCompleted() is (var sender, var whole))
        {
            OnReply(phase, sender, whole);
        }

        if (_phase != phase || phase.Summaries is not { } held)
        {
            return;
        }

        if (held.Waiting.Count > 0 && held.Waiting == phase.Outstanding)
        {
            phase.IsHurried = true; // No copy can arrive any more.
            OnPhaseTimeout(phase);
        }
        else if (held.LackCopy)
        {
            ShortenTimer(phase);
        }
    }

    /// <summary>Repeats a phase without summaries, if only their values are missing for a quorum.</summary>
    private bool TryAskForCopies(Phase phase)
    {
        if (phase.Summaries is not { LackCopy: true })
        {
            return false;
        }

        HasNearSlot = false;
        _effects.Add(new Effect.NearSlotMissed());
        if (phase.Conflict)
        {
            return false; // After a conflict, only the counter of a failed attempt can win (trap T-P13).
        }

        if (phase is ReadPhase)
        {
            BeginRead(phase.Operations);
        }
        else
        {
            BeginPrepare(phase.Operations);
        }

        return true;
    }

    /// <summary>
    /// Counts the report of a slot. Returns true if too many values are damaged to form a quorum. The value of the
    /// register is then unknown, and another attempt would find the same.
    /// </summary>
    private bool EndsOfDamage(Phase phase, Reports reports, int slot, AcceptorReply.Report report)
    {
        if (reports.TryAdd(slot, report.AcceptedBallot, report.Value, report.VersionFloor))
        {
            return false;
        }

        _effects.Add(new Effect.Damaged(slot));
        if (phase.Configuration.IsPrepareQuorum(phase.Configuration.All.Except(reports.Damaged)))
        {
            return false;
        }

        EndAttempt();
        var reason =
            $"The values in {reports.Damaged.Count} of {phase.Configuration.Slots} replicas fail their checksums. " +
            "The other replicas are no quorum.";
        phase.Operations.ForEach(pending => GiveUp(pending, reason, unreadable: true));
        return true;
    }

    /// <summary>
    /// True if the phase can reach no quorum, but its outstanding replies may show that the register is unreadable. It
    /// waits for them, because a slot that fails quickly would otherwise hide the damage from every attempt. After a
    /// conflict or a newer epoch it does not wait, since the next attempt may succeed.
    /// </summary>
    private bool AwaitsDamage(Phase phase, Reports reports) =>
        reports.Damaged.Count > 0
        && !phase.Conflict
        && _fencedBy <= phase.Configuration.Epoch
        && !phase.Configuration.IsPrepareQuorum(reports.Slots.Union(phase.Outstanding))
        && !phase.Configuration.IsPrepareQuorum(
            phase.Configuration.All.Except(reports.Damaged).Except(phase.Outstanding));

    private Proposal Propose(RegisterRecord record, List<PendingOperation> operations, Ballot ballot) =>
        Proposal.Build(record, operations, _catalog, _settings.RecentIdsMin, ballot, ContestedIds(record));

    /// <summary>
    /// Applies operations to the reported record. Returns null if the record is not understood; all operations are then
    /// answered. If a read quorum agrees on the record, this may first end the doubt about some operations.
    /// </summary>
    private Proposal? TryPropose(
        Reports reports,
        AcceptorReply.Report report,
        List<PendingOperation> operations,
        Ballot ballot,
        bool isAgreed = false)
    {
        try
        {
            var record = reports.Decode(report);
            if (isAgreed)
            {
                operations.ForEach(pending => pending.ResolveDoubt(report.AcceptedBallot, record));
            }

            return Propose(record, operations, ballot);
        }
        catch (RecordFormatException exception)
        {
            // A newer version wrote the record, or two records have the same ballot. Send nothing and overwrite
            // nothing.
            EndAttempt();
            if (reports.IsContradictory)
            {
                _effects.Add(new Effect.Contradicted(report.AcceptedBallot));
            }

            operations.ForEach(pending => GiveUp(pending, exception.Message, unreadable: true));
            return null;
        }
    }
}
