using CasPaxos.Records;

namespace CasPaxos.Proposers;

// Attempts that found no quorum: which operations are in doubt, and how long the next attempt waits.
internal sealed partial class Proposer
{
    /// <summary>Limits the size of a contested record to 128 KiB of ids.</summary>
    private const int ContestedIdsMax = 8_192;

    /// <summary>
    /// Returns how many ids the next record keeps for competitors (rule 12); 0 if there was no recent conflict. A
    /// competitor with operations in doubt may lose many rounds in a row. So the setting then counts rounds, not ids.
    /// </summary>
    private int ContestedIds(RegisterRecord record)
    {
        var perRound = record.Recent.Ids.Length / Math.Max(1, record.Recent.Rounds.Length);
        return Statistics.AcceptRounds < _contestedUntil
            ? (int)Math.Min(ContestedIdsMax, (long)_settings.RecentIdsMin * perRound)
            : 0;
    }

    /// <summary>The attempt found no quorum. Its operations return to the head of the queue.</summary>
    private void FailAttempt(Phase phase)
    {
        EndAttempt();
        _prepared = null;
        if (phase is AcceptPhase accept)
        {
            accept.Operations.ForEach(pending => MarkInDoubt(accept, pending));
        }

        _waiting.InsertRange(0, phase.Operations.Where(pending => !pending.Answered));
        Statistics.FailedAttempts++;
        Statistics.Conflicts += phase.Conflict ? 1 : 0;
        if (phase.Conflict)
        {
            phase.Operations.ForEach(static pending => pending.WasOutbid = true);
            _contestedUntil = Statistics.AcceptRounds + _settings.RecentIdsMin;
            JumpCounter(_settings.BackoffBase);
        }

        var isInDoubt = _waiting.Exists(pending => pending.InDoubtSince is not null);
        if (_backoff.AddFailure(phase.Conflict, isInDoubt) is { } delay)
        {
            _backingOff = true;
            JumpCounter(phase.Conflict ? delay : TimeSpan.Zero);
            SetTimer(delay);
        }
    }

    /// <summary>
    /// Marks an operation as in doubt, because another proposer may still adopt an accept that no quorum answered.
    /// </summary>
    private static void MarkInDoubt(AcceptPhase accept, PendingOperation pending)
    {
        if (accept.Harmless.Count < accept.Configuration.Slots
            && accept.Proposal.Outcomes.FirstOrDefault(proposed => proposed.Pending == pending) is
                { AppliedSince: { } since })
        {
            pending.MarkInDoubt(since, accept.Ballot);
        }
    }

    /// <summary>
    /// Raises the counter by a time in microseconds. In the meantime, the winner of the conflict raises its own counter
    /// by one with each round. A ballot just above the winning one would therefore lose again each time (trap T-P13).
    /// </summary>
    private void JumpCounter(TimeSpan delay)
    {
        var lead = (long)delay.TotalMicroseconds;
        _counter = _counter < Ballot.CounterMax - lead ? _counter + lead : _counter; // Do not skip the last counters.
    }
}
