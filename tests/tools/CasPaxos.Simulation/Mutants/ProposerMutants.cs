namespace CasPaxos.Simulation;

/// <summary>Broken proposers: rounds, quorums, ballots and the one-round-trip path.</summary>
internal static class ProposerMutants
{
    private const string Rounds = "core/Proposer.Attempts.cs";
    private const string Failures = "core/Proposer.Failures.cs";
    private const string Messages = "core/Proposer.cs";
    private const string Reporting = "core/Reports.cs";
    private const string Configuring = "core/Configuration.cs";
    private const string Confirmation =
        "_configuration == configuration && configuration.IsPrepareQuorum(_confirmed)";

    public static readonly Mutant[] All =
    [
        new(
            "stopped-by-one-fence",
            "A proposer stops for good when one acceptor claims a newer configuration.",
            new Patch(
                "core/Proposer.Attempts.cs",
                "if (_phase is not null || _backingOff || _waiting.Count == 0)",
                "if (_phase is not null || _backingOff || _waiting.Count == 0 || _configuration.Epoch < _fencedBy)")),
        new(
            "accept-quorum-one-short",
            "An accept needs one acceptance less than a quorum.",
            new Patch(
                Configuring, "half => half.AcceptQuorum", "half => Math.Max(1, half.AcceptQuorum - 1)"))
        {
            From = Clients.Duels.FirstSeed,
        },
        new(
            "prepare-quorum-one-short",
            "A prepare needs one promise less than a quorum.",
            new Patch(
                Configuring, "half => half.PrepareQuorum", "half => Math.Max(1, half.PrepareQuorum - 1)")),
        new(
            "errors-are-replies",
            "A failed request counts as a promise of an acceptor that has accepted nothing.",
            new Patch(
                Rounds,
                "var promised = prepare.Promises.Slots;",
                """
                if (reply is AcceptorReply.Failed)
                {
                    prepare.Promises.TryAdd(slot, Ballot.Zero, default, 0);
                }

                var promised = prepare.Promises.Slots;
                """)),
        new(
            "acceptor-counts-twice",
            "A reply that comes twice counts twice.",
            new Patch("core/Phase.cs", "Outstanding.Contains(slot)", "Outstanding.Count > 0"),
            new Patch(Reporting, "Slots = Slots.With(slot);", "Slots = Slots.With(Slots.Count);")),
        new(
            "foreign-reply-counts",
            "A reply to an earlier attempt counts for the current one.",
            new Patch(Messages, "if (_phase?.Id == attempt)", "if (_phase is not null)")),
        new(
            "first-value-adopted",
            "A proposer adopts the value that arrives first, and not the one with the highest ballot.",
            new Patch(Reporting, "if (accepted > Highest.AcceptedBallot)", "if (_groups.Count == 1)")),
        new(
            "one-trip-without-promise",
            "The next ballot skips its prepare although no acceptor was asked to promise it.",
            new Patch(Rounds, "ballot, bytes, next)", "ballot, bytes, Ballot.Zero)"),
            new Patch("core/PreparedBallot.cs", Confirmation, "_configuration == configuration")),
        new(
            "prepared-ballot-used-again",
            "The ballot of an accept that found no quorum is used again.",
            new Patch(Rounds, "_prepared = null; // The ballot is used once, whatever the result (rule 9).", ""),
            new Patch(Failures, "EndAttempt();\n        _prepared = null;", "EndAttempt();"),
            new Patch(Rounds, "_prepared = null; // The prepare has a higher ballot.", "")),
        new(
            "prepared-before-confirmed",
            "After an accept without a quorum, the next ballot already counts as prepared.",
            new Patch(
                Failures,
                "EndAttempt();\n        _prepared = null;",
                """
                EndAttempt();
                _prepared = phase is AcceptPhase lost ? new PreparedBallot(lost) : null;
                """),
            new Patch("core/PreparedBallot.cs", Confirmation, "_configuration == configuration")),
        new(
            "ballot-repeated-by-restart",
            "A restarted proposer has the same id as before, and its counter begins at 0 again.",
            new Patch(Messages, "_id = id;", "_id = new(Guid.AllBitsSet);"),
            new Patch(Messages, "Floors.RaiseCounter(counter)", "Floors.RaiseCounter(0)")),
        new(
            "counter-goes-back",
            "After a failed attempt, the counter of a proposer begins at 0 again.",
            new Patch(
                Failures,
                "EndAttempt();\n        _prepared = null;",
                "EndAttempt();\n        _counter = 0;\n        _prepared = null;")),
        new(
            "read-from-minority",
            "A read answers with the highest value of a prepare quorum, which perhaps only a minority holds.",
            new Patch(
                Rounds,
                "if (read.Reports.FindAgreed(configuration) is { } agreed)",
                "if (configuration.IsPrepareQuorum(read.Reports.Slots) && read.Reports.Highest is var agreed)"))
        {
            From = Clients.Duels.FirstSeed,
        },
        new(
            "summary-of-any-copy",
            "A summary counts as a vote for the value of another slot, whichever that is.",
            new Patch(
                "core/Reports.cs", "if (copy.AcceptedBallot ==", "if (_groups.Count > 0 || copy.AcceptedBallot ==")),
        new(
            "read-quorum-too-small",
            "A read answers when an accept quorum agrees, even if that is smaller than a prepare quorum.",
            new Patch("core/Half.cs", "Math.Max(PrepareQuorum, AcceptQuorum)", "AcceptQuorum")),
        new(
            "answer-without-agreement",
            "A refusal is answered from promises that do not agree.",
            new Patch(
                Rounds,
                "if (!proposal.NeedsAccept && !proposal.Seals && isAgreed)",
                "if (!proposal.NeedsAccept && !proposal.Seals)")),
        new(
            "late-operations-join-read",
            "Operations that came during a read are answered from its reports.",
            new Patch(
                Rounds,
                "if (TryPropose(read.Reports, agreed, read.Operations, Ballot.Zero) is not { } proposal)",
                """
                read.Operations.AddRange(TakeWaiting(64));
                if (TryPropose(read.Reports, agreed, read.Operations, Ballot.Zero) is not { } proposal)
                """)),
        new(
            "late-operations-join-promises",
            "Operations that came during a prepare are answered from its promises, without an accept.",
            new Patch(
                Rounds,
                "if (TryPropose(promises, promises.Highest, prepare.Operations, prepare.Ballot, isAgreed)" +
                " is not { } proposal)",
                """
                prepare.Operations.AddRange(TakeWaiting(64));
                if (TryPropose(
                    promises, promises.Highest, prepare.Operations, prepare.Ballot, isAgreed) is not { } proposal)
                """)),
        new(
            "attempt-without-room",
            "An attempt begins before there is room for it.",
            new Patch(
                Rounds,
                """
                            AskForRoom();
                            return;
                """,
                "            AskForRoom();")),
        new(
            "room-kept-after-failure",
            "A failed attempt keeps its room while the next one waits for the end of the backoff.",
            new Patch(Failures, "EndAttempt();", "_phase = null;")),
        new(
            "room-for-nobody",
            "A proposer whose callers have all given up still waits for room, and keeps it.",
            new Patch(Messages, "if (_waiting.Count == 0 && AwaitsRoom)", "if (_waiting.Count < 0 && AwaitsRoom)")),
    ];
}
