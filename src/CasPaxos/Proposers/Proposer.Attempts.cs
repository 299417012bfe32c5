using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Records;

namespace CasPaxos.Proposers;

// The attempts of a proposer: how they begin, how replies are handled, and how they end.
internal sealed partial class Proposer
{
    /// <summary>
    /// Begins an attempt for the waiting operations, if none is in flight and the attempt is admitted.
    /// </summary>
    private void Advance()
    {
        if (_phase is not null || _backingOff || _waiting.Count == 0)
        {
            return;
        }

        if (_admissionState != AdmissionState.Held)
        {
            AskForRoom();
            return;
        }

        var operations = TakeWaiting(_settings.CombineMax);
        if (_prepared?.IsConfirmed(_configuration) == true && !_prepared.IsStale(_clock) && !SealsByPrepare(operations))
        {
            // A sealed read may use the ballot too, but then it needs an accept. The promise was given before the read
            // began, so attempts of others may have ended since (rule 20).
            var proposal = Propose(_prepared.Record, operations, _prepared.Ballot);
            if (proposal.NeedsAccept || proposal.Seals)
            {
                Statistics.OneRoundTrips++;
                BeginAccept(_configuration, _prepared.Ballot, proposal);
                return;
            }

            // There is nothing to write, and the remembered record proves nothing, so ask the acceptors.
            BeginRead(operations);
        }
        else if (operations.TrueForAll(pending => pending is { Operation.Change: Change.Read, InDoubtSince: null }))
        {
            BeginRead(operations);
        }
        else
        {
            BeginPrepare(operations);
        }
    }

    /// <summary>True if there is a sealed read, and a new prepare serves it better than the prepared ballot.</summary>
    /// <remarks>
    /// If a slot would refuse the prepared ballot, a quorum may still accept it. But the prepare repairs a slot that
    /// lags behind, or that holds a damaged ballot which is too high. If all slots have promised the ballot, they will
    /// probably agree. Reads then need only the prepare, which writes no value.
    /// </remarks>
    private bool SealsByPrepare(List<PendingOperation> operations) =>
        operations.Exists(static pending => pending.Operation.Change is Change.SealedRead)
        && (_prepared!.Ballot.Counter < _counter
            || (_prepared.IsEverywhere && operations.TrueForAll(static pending => pending.Operation.Change.IsRead)));

    private void AskForRoom()
    {
        if (_admissionState == AdmissionState.None)
        {
            _admissionState = AdmissionState.Asked;
            _effects.Add(new Effect.RequestAdmission(Again: _backoff.FollowsFailure));
        }
    }

    private void LeaveRoom()
    {
        _admissionState = AdmissionState.None;
        _effects.Add(new Effect.ReleaseAdmission());
    }

    /// <summary>Ends the attempt with all its phases. The next attempt must be admitted again.</summary>
    private void EndAttempt()
    {
        _phase = null;
        LeaveRoom();
    }

    private List<PendingOperation> TakeWaiting(int most)
    {
        var count = Math.Min(most, _waiting.Count);
        var taken = _waiting.GetRange(0, count);
        _waiting.RemoveRange(0, count);
        return taken;
    }

    private void BeginRead(List<PendingOperation> operations)
    {
        Statistics.ReadRounds++;
        Begin(
            new ReadPhase(++_lastAttempt, _configuration, operations, _checksum),
            new AcceptorRequest.Read(_configuration.Epoch) { AllowsSummary = HasNearSlot });
    }

    private void BeginPrepare(List<PendingOperation> operations)
    {
        _prepared = null; // The prepare has a higher ballot.
        if (_counter == Ballot.CounterMax)
        {
            EndAttempt(); // At the limit, the counter is refused and never wraps.
            operations.ForEach(pending => GiveUp(pending, "The ballots of this register are exhausted."));
            Advance();
            return;
        }

        Statistics.PrepareRounds++;
        var ballot = NextBallot();
        Begin(
            new PreparePhase(++_lastAttempt, _configuration, operations, ballot, _checksum),
            new AcceptorRequest.Prepare(_configuration.Epoch, ballot) { AllowsSummary = HasNearSlot });
    }

    private void BeginAccept(Configuration configuration, Ballot ballot, Proposal proposal)
    {
        ProposerInvariants.BeforeAccept(_phase, _prepared, configuration, ballot, _counter);
        Statistics.AcceptRounds++;
        _prepared = null; // The ballot is used once, whatever the result (rule 9).
        var next = _counter == Ballot.CounterMax ? Ballot.Zero : NextBallot();
        var (bytes, record) = RecordCodec.Encode(proposal.Record);
        _checksum.Write(bytes.Span, ballot);
        Begin(
            new AcceptPhase(++_lastAttempt, configuration, ballot, proposal, record, next),
            new AcceptorRequest.Accept(configuration.Epoch, ballot, bytes, next));
    }

    private void Begin(Phase phase, AcceptorRequest request)
    {
        _phase = phase;
        foreach (var slot in phase.Configuration.All)
        {
            _effects.Add(new Effect.Send(slot, phase.Id, request, phase.Configuration));
        }

        SetTimer(_backoff.PhaseTimeout);
    }

    /// <summary>
    /// Returns a ballot that was never used: the counter only rises, and no other instance has this id (rule 7).
    /// </summary>
    private Ballot NextBallot()
    {
        _counter = _clock - _counter > ClockLagMax ? _clock - 1 : _counter;
        return new(checked(++_counter), _id);
    }

    private void SetTimer(TimeSpan delay) => _effects.Add(new Effect.SetTimer(++_timer, delay));

    private void OnReply(Phase phase, int slot, AcceptorReply reply)
    {
        switch (reply)
        {
            case AcceptorReply.Refused refused
                when phase is PreparePhase prepare && refused.Winner == prepare.Ballot:
                return; // Our own prepare was delivered twice. The first reply will arrive.
            case AcceptorReply.Refused refused when IsImplausible(refused.Winner, _firstCounter):
                _effects.Add(new Effect.Damaged(slot));
                break;
            case AcceptorReply.Refused refused:
                _counter = Math.Max(_counter, refused.Winner.Counter); // The counter never goes back.
                phase.Conflict = true;
                break;
            case AcceptorReply.Fenced fenced when fenced.Epoch != _fencedBy:
                // The claim of one acceptor costs only its own vote, because a quorum may still answer in this epoch.
                // The host is told, so that it can look for a newer configuration.
                _fencedBy = fenced.Epoch;
                _effects.Add(new Effect.Outdated(fenced.Epoch));
                break;
        }

        phase.MarkAnswered(slot);
        switch (phase)
        {
            case ReadPhase read:
                OnReadReply(read, slot, reply);
                break;
            case PreparePhase prepare:
                OnPrepareReply(prepare, slot, reply);
                break;
            case AcceptPhase accept:
                OnAcceptReply(accept, slot, reply);
                break;
        }
    }

    private void OnReadReply(ReadPhase read, int slot, AcceptorReply reply)
    {
        if (reply is AcceptorReply.Report report && EndsOfDamage(read, read.Reports, slot, report))
        {
            return;
        }

        var configuration = read.Configuration;
        if (read.Reports.FindAgreed(configuration) is { } agreed)
        {
            Agreed(read, agreed);
        }
        else if (read.Reports.FindAgreed(configuration, read.Outstanding) is null
            && !configuration.IsReadQuorum(read.Outstanding))
        {
            if (!AwaitsDamage(read, read.Reports))
            {
                Disagreed(read, reachable: read.Reports.Slots.Union(read.Outstanding));
            }
        }
        else if (configuration.IsPrepareQuorum(read.Reports.Slots))
        {
            ShortenTimer(read);
        }
    }

    private void Agreed(ReadPhase read, AcceptorReply.Report agreed)
    {
        if (TryPropose(read.Reports, agreed, read.Operations, Ballot.Zero) is not { } proposal)
        {
            return;
        }

        if (proposal.NeedsAccept || proposal.Seals)
        {
            BeginPrepare(read.Operations); // Also a sealed read, if the remembered record was older than its position.
        }
        else
        {
            End(proposal);
        }
    }

    /// <summary>No read quorum agrees. The identity change makes them agree, if enough slots can promise it.</summary>
    private void Disagreed(ReadPhase read, SlotSet reachable)
    {
        if (read.Configuration.IsPrepareQuorum(reachable))
        {
            BeginPrepare(read.Operations);
        }
        else
        {
            FailAttempt(read);
        }
    }

    private void OnPrepareReply(PreparePhase prepare, int slot, AcceptorReply reply)
    {
        if (reply is AcceptorReply.Promised (var accepted, var value, var floor)
            && EndsOfDamage(prepare, prepare.Promises, slot, new AcceptorReply.Report(accepted, value, floor)))
        {
            return;
        }

        var promised = prepare.Promises.Slots;
        if (prepare.Configuration.IsPrepareQuorum(promised))
        {
            Prepared(prepare, isPatient: true);
        }
        else if (!prepare.Configuration.IsPrepareQuorum(promised.Union(prepare.Outstanding))
            && !AwaitsDamage(prepare, prepare.Promises))
        {
            FailAttempt(prepare);
        }
        else if (prepare.Conflict)
        {
            ShortenTimer(prepare);
        }
    }

    /// <summary>Continues after a prepare quorum has promised.</summary>
    /// <param name="prepare">The prepare phase.</param>
    /// <param name="isPatient">False once a sealed read has waited long enough for the other slots.</param>
    private void Prepared(PreparePhase prepare, bool isPatient)
    {
        var promises = prepare.Promises;
        var isAgreed = prepare.Configuration.IsReadQuorum(promises.AgreeingOnHighest);
        if (TryPropose(promises, promises.Highest, prepare.Operations, prepare.Ballot, isAgreed) is not { } proposal)
        {
            return;
        }

        if (!proposal.NeedsAccept && proposal.Seals && prepare.AllAgree)
        {
            // From now on, no slot accepts a lower ballot, and all slots hold the same record (rule 20). The ballot is
            // still unused, so the next change may use it, in one round trip.
            _prepared = new PreparedBallot(prepare, proposal.Record, _clock);
            End(proposal);
            return;
        }

        if (!proposal.NeedsAccept && proposal.Seals && isPatient && prepare.AllMayAgree)
        {
            ShortenTimer(prepare);
            return;
        }

        if (!proposal.NeedsAccept && !proposal.Seals && isAgreed)
        {
            End(proposal);
            return;
        }

        // Operations that arrived during the prepare join now. The accept is sent after they arrived, so it proves
        // their answers too. Without an accept there is no proof, because the promises may be older than the
        // operations.
        prepare.Operations.AddRange(TakeWaiting(Math.Max(0, _settings.CombineMax - prepare.Operations.Count)));
        if (TryPropose(promises, promises.Highest, prepare.Operations, prepare.Ballot) is { } joined)
        {
            BeginAccept(prepare.Configuration, prepare.Ballot, joined);
        }
    }

    private void OnAcceptReply(AcceptPhase accept, int slot, AcceptorReply reply)
    {
        switch (reply)
        {
            case AcceptorReply.Accepted accepted:
                accept.Accepted = accept.Accepted.With(slot);
                accept.Confirmed = accepted.Promise == accept.Next ? accept.Confirmed.With(slot) : accept.Confirmed;
                break;
            // The slot never accepted it, and refuses because of a promise. The promise refuses every later copy too.
            case AcceptorReply.Refused refused when refused.AcceptedBallot < accept.Ballot:
            case AcceptorReply.Failed { MayHaveTakenEffect: false }:
                accept.Harmless = accept.Harmless.With(slot);
                break;
        }

        if (accept.Configuration.IsAcceptQuorum(accept.Accepted))
        {
            _prepared = new PreparedBallot(accept);
            End(accept.Proposal);
        }
        else if (accept.Outstanding.Count == 0 || accept is { Accepted.Count: > 0 } && CannotReach(accept))
        {
            FailAttempt(accept);
        }
        else if (accept.Conflict || CannotReach(accept))
        {
            // A quorum is not possible any more. If the accept had no effect at the other slots either, none of its
            // operations is applied, and the next attempt need not look for them. That is worth a short wait.
            ShortenTimer(accept);
        }
    }

    private static bool CannotReach(AcceptPhase accept) =>
        !accept.Configuration.IsAcceptQuorum(accept.Accepted.Union(accept.Outstanding));

    /// <summary>The record of the proposal is chosen, so its answers are valid.</summary>
    private void End(Proposal proposal)
    {
        ProposerInvariants.BeforeAnswers(_phase, proposal);
        EndAttempt();
        _backoff.Reset();
        LastChosen = _prepared?.Record.Position == proposal.Record.Position ? _prepared.Record : proposal.Record;
        _waiting.ForEach(pending => pending.TrackChosen(proposal.Record));
        foreach (var proposed in proposal.Outcomes)
        {
            Answer(proposed.Pending, proposed.Outcome);
        }
    }

    /// <summary>Waits only a short time for the remaining slots, which may be slow or dead.</summary>
    private void ShortenTimer(Phase phase)
    {
        if (!phase.IsHurried)
        {
            phase.IsHurried = true;
            SetTimer(_settings.StragglerTimeout);
        }
    }

    private void OnPhaseTimeout(Phase phase)
    {
        if (!phase.IsHurried)
        {
            _backoff.AddTimeout();
        }

        if (TryAskForCopies(phase))
        {
            return;
        }

        if (phase is ReadPhase read)
        {
            Disagreed(read, reachable: read.Reports.Slots);
        }
        else if (phase is PreparePhase prepare && prepare.Configuration.IsPrepareQuorum(prepare.Promises.Slots))
        {
            Prepared(prepare, isPatient: false); // A sealed read has waited for all slots. It continues with a quorum.
        }
        else
        {
            FailAttempt(phase);
        }
    }
}
