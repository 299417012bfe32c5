namespace CasPaxos.Simulation;

/// <summary>Broken acceptors.</summary>
internal static class AcceptorMutants
{
    private const string Rules = "core/Acceptor.cs";
    private const string Votes = "core/Reports.cs";
    private const string Origins = "core/Origins.cs";

    public static readonly Mutant[] All =
    [
        new(
            "promise-not-durable",
            "An acceptor does not store its promise.",
            new Patch(Rules, "row with { Promised = request.Ballot }", "row")),
        new(
            "equal-ballot-promised",
            "An acceptor promises an equal ballot again, so a repeated ballot can name two values.",
            new Patch(Rules, "if (request.Ballot <= winner)", "if (request.Ballot < winner)"),
            new Patch(Rules, "request.Ballot <= state.Accepted", "request.Ballot < state.Accepted")),
        new(
            "accept-below-promise",
            "An acceptor takes an accept below its promise, if it is above the accepted ballot.",
            new Patch(
                Rules,
                "request.Ballot < state.Promised || request.Ballot <= state.Accepted",
                "request.Ballot <= state.Accepted")),
        new(
            "next-promise-not-stored",
            "An acceptor confirms the promise for the proposer's next ballot, but does not store it.",
            new Patch(
                Rules,
                "new AcceptorRow(promised, request.Ballot, request.Value)",
                "new AcceptorRow(request.Ballot, request.Ballot, request.Value)")),
        new(
            "promise-hides-value",
            "A promise does not report the accepted value.",
            new Patch(
                Rules,
                "new AcceptorReply.Promised(row.Accepted, row.Value, state.AbsentAt)",
                "new AcceptorReply.Promised(Ballot.Zero, default)")),
        new(
            "no-fence",
            "An acceptor serves requests of configurations older than the one it knows.",
            new Patch(Rules, "if (request.Epoch < state.Epoch)", "if (request.Epoch < 0)")),
        new(
            "newer-epoch-served",
            "An acceptor serves requests of a newer configuration that it has not received, besides its own.",
            new Patch(Rules, "if (request.Epoch > state.Epoch)", "if (request.Epoch < 0)")),
        new(
            "live-register-erased",
            "An acceptor erases a live register if the ballot matches, and with it its vote for the value.",
            new Patch(Rules, " || !(row.Accepted.IsZero || RecordCodec.IsTombstone(row.Value.Span))", "")),
        new(
            "erase-without-floor",
            "An erased row leaves no floor.",
            new Patch(Rules, "state with { Floor = floor, Row = null,", "state with { Row = null,")),
        new(
            "floor-forgets-promise",
            "The floor rises to the accepted ballot of an erased row, but not to a higher promise (trap T-G4).",
            new Patch(
                Rules,
                "Ballot.Max(state.Floor, Ballot.Max(row.Promised, row.Accepted))",
                "Ballot.Max(state.Floor, row.Accepted)")),
        new(
            "sweep-drops-promise",
            "A row that holds only a promise is erased, and the floor does not take over the promise.",
            new Patch(
                Rules,
                "Ballot.Max(state.Floor, Ballot.Max(row.Promised, row.Accepted))",
                """
                row.Accepted.IsZero ? state.Floor : Ballot.Max(state.Floor, Ballot.Max(row.Promised, row.Accepted))
                """)),
        new(
            "erase-without-version-floor",
            "An erased tombstone leaves no version floor, so the register begins again at version 1.",
            new Patch(Rules, "Math.Max(state.VersionFloor, request.Version)", "state.VersionFloor")),
        new(
            "promise-hides-version-floor",
            "A row that holds only a promise reports version 0 although the register was erased before.",
            new Patch(
                "core/AcceptorState.cs", "Accepted.IsZero ? VersionFloor : 0", "Row is null ? VersionFloor : 0")),
        new(
            "no-checksum",
            "A proposer believes the report of an acceptor even if its checksum is wrong.",
            new Patch(Votes, "if (!checksum.IsIntact(value.Span, accepted))", "if (versionFloor < 0)")),
        new(
            "checksum-without-ballot",
            "The checksum does not cover the ballot that a value was accepted with.",
            new Patch(
                "core/ValueChecksum.cs", "Add(BitOperations.Crc32C(_key, (ulong)ballot.Counter), proposer)", "_key")),
        new(
            "damage-is-a-vote",
            "An acceptor with a damaged value counts towards the quorum as if it had accepted nothing.",
            new Patch(
                Votes,
                "            Damaged = Damaged.With(slot);\n            return false;\n",
                "            (accepted, value) = (Ballot.Zero, default);\n")),
        new(
            "lost-row-takes-an-accept",
            "The next accept replaces a row that has lost its promise.",
            new Patch(
                Rules,
                "ReferenceEquals(state.Row, AcceptorRow.Lost)",
                "ReferenceEquals(state.Row, AcceptorRow.Lost) && request is not AcceptorRequest.Accept")),
        new(
            "erase-compares-nothing",
            "An erase removes the row even if another value was accepted since (trap T-G6).",
            new Patch(Rules, "row.Accepted != request.Accepted || ", "")),
        new(
            "old-copy-serves",
            "A database that was restored to an earlier state serves although others know later marks (trap T-A12).",
            new Patch("core/Openings.cs", "marks)) is { } forgotten", "marks)) is { Mark: < 0 } forgotten")),
        new(
            "copy-needs-one-answer",
            "Copied files serve with the word of one other slot, which may have missed what their original knew.",
            new Patch(Origins, "configuration.All.Except(heard)", "heard.Count > 1 ? default : configuration.All")),
        new(
            "copy-in-new-files-unseen",
            "A copy in new files is taken for the original.",
            new Patch(Origins, "return isInOtherFiles || ", "return ")),
        new(
            "copy-without-note-unseen",
            "A copy that has left its note behind is taken for a store of an earlier release.",
            new Patch(Origins, " || hasLeftNoteBehind", "")),
        new(
            "copy-in-place-unseen",
            "A copy over the existing files is taken for the original.",
            new Patch(Origins, " || isOverwritten", "")),
    ];
}
