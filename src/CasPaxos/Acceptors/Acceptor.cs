using CasPaxos.Records;

namespace CasPaxos.Acceptors;

/// <summary>
/// The acceptor's rules for one register (paper §2.2; rules 1, 6, 15, 16 and 19). This is the reference for all
/// implementations: tests run random sequences through it and through the SQL functions, and the results must be equal.
/// </summary>
public static class Acceptor
{
    /// <summary>Decides on any request. The host only persists the state and then sends the reply.</summary>
    public static Decision Decide(AcceptorState state, AcceptorRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);

        // Fence first: a proposer with an old configuration must reload it, and not raise its ballot.
        if (request.Epoch < state.Epoch)
        {
            return new(new AcceptorReply.Fenced(state.Epoch));
        }

        // A message does not prove that a newer configuration exists.
        if (request.Epoch > state.Epoch)
        {
            return new(new AcceptorReply.Behind(state.Epoch));
        }

        if (state.IsRemoved)
        {
            return new(new AcceptorReply.Denied($"This store is no member of the cluster in epoch {state.Epoch}."));
        }

        if (ReferenceEquals(state.Row, AcceptorRow.Lost))
        {
            return new(Abstain(request));
        }

        if (state.IsForeign)
        {
            return request is AcceptorRequest.Erase
                ? AcceptorInvariants.Check(state, request, Drop(state))
                : new(new AcceptorReply.Denied($"The register belongs to another shard in epoch {state.Epoch}."));
        }

        var decision = request switch
        {
            AcceptorRequest.Prepare prepare => Prepare(state, prepare),
            AcceptorRequest.Accept accept => Accept(state, accept),
            AcceptorRequest.Read => Read(state),
            AcceptorRequest.Erase erase => Erase(state, erase),
        };
        return AcceptorInvariants.Check(state, request, decision);
    }

    /// <summary>
    /// Finds a counter or a version that is too high to be genuine. If acceptors took such numbers, a single message
    /// could make a register unusable, because no higher ballot or version would be left. Hosts call this before
    /// <see cref="Decide"/>, and answer with <see cref="AcceptorReply.Denied"/>.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="now">The acceptor's clock.</param>
    /// <returns>A human-readable description of the problem; null if there is none.</returns>
    public static string? FindImplausible(AcceptorRequest request, DateTimeOffset now)
    {
        var number = request switch
        {
            AcceptorRequest.Prepare prepare => prepare.Ballot.Counter,
            AcceptorRequest.Accept accept => Math.Max(accept.Ballot.Counter, accept.Next.Counter),
            AcceptorRequest.Erase erase => erase.Version,
            _ => 0,
        };
        return number <= Ballot.CounterLimit(now)
            ? null
            : $"malformed: the number {number} is more than a century ahead of this acceptor's clock ({now:u}). " +
                "Correct the clock that is wrong.";
    }

    /// <summary>
    /// Answers for a row that has lost its promise (rule M15). The row is never written again, because any ballot may
    /// be below that promise. Reads and prepares get the damaged value, which raises an alarm and is no vote (rule 21).
    /// </summary>
    private static AcceptorReply Abstain(AcceptorRequest request) => request switch
    {
        AcceptorRequest.Read => new AcceptorReply.Report(AcceptorRow.Lost.Accepted, AcceptorRow.Lost.Value),
        AcceptorRequest.Prepare => new AcceptorReply.Promised(AcceptorRow.Lost.Accepted, AcceptorRow.Lost.Value),

        // Another copy of the request may have taken effect before the damage (rule 22).
        _ => new AcceptorReply.Failed(
            MayHaveTakenEffect: true,
            "The row of this register fails its checksum, and has lost its promise. Replace the replica."),
    };

    private static Decision Prepare(AcceptorState state, AcceptorRequest.Prepare request)
    {
        // An equal ballot is refused too. A ballot names one attempt, so a second prepare means that it was reused.
        var winner = Ballot.Max(state.Promised, state.Accepted);
        if (request.Ballot <= winner)
        {
            return new(new AcceptorReply.Refused(winner, state.AcceptedAtMost));
        }

        var row = state.Row ?? new AcceptorRow(Ballot.Zero, Ballot.Zero, default);
        return new(
            new AcceptorReply.Promised(row.Accepted, row.Value, state.AbsentAt),
            Persist: state with { Row = row with { Promised = request.Ballot } });
    }

    private static Decision Accept(AcceptorState state, AcceptorRequest.Accept request)
    {
        // A repeated message: this accept is already stored. Confirm it and change nothing.
        if (state.Row is { Accepted.IsZero: false } row
            && row.Accepted == request.Ballot
            && row.Value.Span.SequenceEqual(request.Value.Span))
        {
            return new(new AcceptorReply.Accepted(row.Promised));
        }

        // The promised ballot may be accepted. The accepted ballot may not: it already names another value.
        if (request.Ballot < state.Promised || request.Ballot <= state.Accepted)
        {
            var winner = Ballot.Max(state.Promised, state.Accepted);
            return new(new AcceptorReply.Refused(winner, state.AcceptedAtMost));
        }

        // Accepting raises the promise, to the proposer's next ballot if the request names one (§2.2.1).
        var promised = Ballot.Max(request.Ballot, request.Next);
        return new(
            new AcceptorReply.Accepted(promised),
            Persist: state with { Row = new AcceptorRow(promised, request.Ballot, request.Value) });
    }

    private static Decision Read(AcceptorState state) =>
        new(new AcceptorReply.Report(state.Accepted, state.Row?.Value ?? default, state.AbsentAt));

    /// <summary>Removes a leftover, whatever it holds. Another team has the register (rule P7).</summary>
    private static Decision Drop(AcceptorState state) => new(
        new AcceptorReply.Erased(),
        Persist: state.Row is null ? null : state with { Floor = Ballot.Max(state.Floor, state.Promised), Row = null });

    private static Decision Erase(AcceptorState state, AcceptorRequest.Erase request)
    {
        if (state.Row is not { } row)
        {
            return new(new AcceptorReply.Erased());
        }

        // Compare ballots, never values: a second tombstone has another ballot (trap T-G6). Never erase a live
        // register, because the acceptor's vote for its value would be lost.
        if (row.Accepted != request.Accepted || !(row.Accepted.IsZero || RecordCodec.IsTombstone(row.Value.Span)))
        {
            return new(new AcceptorReply.Kept(row.Accepted));
        }

        // The floor keeps the promise of the erased row. Otherwise an older ballot could be accepted again (trap T-G4).
        var floor = Ballot.Max(state.Floor, Ballot.Max(row.Promised, row.Accepted));

        // The version floor keeps the version of the tombstone. Otherwise a register that is created again would repeat
        // versions, and an operation could be applied twice. A row that holds only a promise has no version.
        var versionFloor = row.Accepted.IsZero ? state.VersionFloor : Math.Max(state.VersionFloor, request.Version);
        return new(
            new AcceptorReply.Erased(),
            Persist: state with { Floor = floor, Row = null, VersionFloor = versionFloor });
    }
}
