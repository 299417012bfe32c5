namespace CasPaxos.Simulation;

/// <summary>Broken outcomes, records and erasures.</summary>
internal static class RecordMutants
{
    private const string Rounds = "core/Proposer.Attempts.cs";
    private const string Failures = "core/Proposer.Failures.cs";
    private const string Proposing = "core/Proposal.cs";
    private const string Waiting = "core/PendingOperation.cs";
    private const string Erasing = "core/Eraser.cs";
    private const string Record = "core/RegisterRecord.cs";
    private const string Recent = "core/RecentOperations.cs";
    private const string MayHide = "!ShowsAllSince(since) || Recent.MayHide(";
    private const string SeenHidesNothing = "ShowsAllSince(since) && Recent.MayHide(";

    public static readonly Mutant[] All =
    [
        new(
            "retry-applies-twice",
            "A retry does not look for its own id in the record.",
            new Patch(Proposing, "_base.Recent.Age(id) is { } age)", "_base.Recent.Age(id) is { } age && age < 0)"))
        {
            From = Clients.Duels.FirstSeed,
        },
        new(
            "forgotten-ids-trusted",
            "An id that is not among the recent ones counts as never applied, even after many other changes.",
            new Patch(Record, MayHide, SeenHidesNothing))
        {
            From = Clients.Duels.FirstSeed,
        },
        new(
            "tombstone-drops-ids",
            "A tombstone drops the recent ids, and the gap goes unnoticed (a noticed gap would give an Unknown).",
            new Patch(Record, "recent.Add(applied", "(IsTombstone ? RecentOperations.None : recent).Add(applied"),
            new Patch(Record, MayHide, SeenHidesNothing)),
        new(
            "known-position-ignored",
            "A first try is applied after later ones, although the ids may no longer show the changes of these.",
            new Patch(
                Waiting,
                "EarliestPosition => InDoubtSince ?? Operation.FirstPosition;",
                "EarliestPosition => InDoubtSince;")),
        new(
            "followed-past-the-ids",
            "The first position of an operation moves forward, although the ids may hide another try.",
            new Patch(Waiting, "&& !MayAlreadyBeIn(chosen)\n", "")),
        new(
            "followed-past-itself",
            "The first position of an operation moves forward, past the change that another try made.",
            new Patch(Waiting, "&& chosen.Recent.Age(Operation.Id) is null\n", "")),
        new(
            "retry-of-a-lower-version",
            "A retry is applied to a record of a lower version than its position, though other tries may follow.",
            new Patch(Waiting, "!(IsSingle && record", "!(record")),
        new(
            "overtaken-while-in-doubt",
            "A first try with an accept in doubt is reported as overtaken, and so as not applied anywhere.",
            new Patch(
                Proposing,
                "Answer(pending, pending.InDoubtSince is { } since",
                "Answer(pending, pending.InDoubtSince is { } since && pending.Operation.RetryPosition is not null")),
        new(
            "doubt-cleared-below",
            "A doubt ends when a quorum agrees on a record, even if that is older than the accept in doubt.",
            new Patch(Waiting, "if (agreed > _latest", "if (agreed > Ballot.Zero")),
        new(
            "doubt-of-retry-cleared",
            "The doubt of a retry ends as if the accepts of its earlier tries were known.",
            new Patch(Waiting, "&& Operation.RetryPosition is null\n", "")),
        new(
            "refusal-not-finalized",
            "A retry is finally refused, although the record does not finalize it for its other tries.",
            new Patch(Proposing, " && TryFinalize(pending.Operation, reason)", ""))
        {
            From = Clients.Duels.FirstSeed,
        },
        new(
            "finalization-overlooked",
            "A try does not check whether its operation is finalized.",
            new Patch(Proposing, "(id) is { } finalized", "(id) is { Version: < 0 } finalized")),
        new(
            "reused-name-overlooked",
            "Two different requests with the same name are both applied.",
            new Patch(Proposing, "_base.Recent.Contradict(id) || ", "")),
        new(
            "finalization-forgotten",
            "A record forgets a finalized operation with its next change.",
            new Patch(Recent, "one.Version >= oldestShown", "one.Version >= oldestShown + Ids.Length")),
        new(
            "finalization-erased-at-its-version",
            "A tombstone that finalizes an operation leaves its own version as floor, which other tries still match.",
            new Patch(Erasing, "record.Version + (record.Recent.Finalized.IsEmpty ? 0 : 1)", "record.Version")),
        new(
            "followed-past-finalization",
            "The first position of an operation moves forward, past the version at which it was finalized.",
            new Patch(Waiting, "&& chosen.Recent.FindFinalized(Operation.Id) is null\n", "")),
        new(
            "fingerprints-ignored",
            "An operation that matches the fingerprint of an older change counts as never applied.",
            new Patch(Recent, ".Contains(id.Fingerprint)", ".IsEmpty && Shown < 0")),
        new(
            "fingerprints-of-nothing",
            "Ids that a record no longer shows leave wrong fingerprints.",
            new Patch(Recent, "fingerprints.Add(id.Fingerprint)", "fingerprints.Add((ushort)(id.Fingerprint + 1))")),
        new(
            "fingerprints-looked-through-by-half",
            "The older half of the changes since an operation began is not searched for it.",
            new Patch(Recent, "[^(int)(changes - Ids.Length)..]", "[^(int)((changes - Ids.Length) / 2)..]")),
        new(
            "finalizations-reach-less-far",
            "A finalized operation is forgotten although the record still shows all changes since.",
            new Patch(Recent, "one.Version >= oldestShown", "one.Version >= version - Ids.Length")),
        new(
            "finalizations-crowded-out",
            "For lack of room, a finalized operation is forgotten although the record shows all changes since.",
            new Patch(Recent, "Latest(Fingerprints, (int)(version - Ids.Length - oldestShown))", "Fingerprints")),
        new(
            "doubt-cleared-by-forgetting",
            "A doubt ends although the record may contain a fingerprint of the operation.",
            new Patch(Waiting, "!record.MayHide(Operation.Id, since)", "record.ShowsAllSince(since)")),
        new(
            "expected-version-yet-to-come",
            "An expected ETag with a future version counts as one that can never match.",
            new Patch(Proposing, "(gone.CreationId != current.CreationId || gone.Version < current.Version)", "true")),
        new(
            "refusal-final-while-lost",
            "The refusal of a first try counts as final, although another try may still be applied.",
            new Patch(Proposing, "var isFinal = ", "var isFinal = pending.Operation.RetryPosition is null || ")),
        new(
            "refused-without-newer-accept",
            "A retry is refused although an accept of its first try may still be adopted.",
            new Patch(Proposing, "NeedsAccept |= pending.InDoubtSince is not null;\n        Seals", "Seals")),
        new(
            "refusal-proves-too-much",
            "A refused accept counts as harmless although the acceptor may have accepted an earlier copy.",
            new Patch(
                Rounds,
                "case AcceptorReply.Refused refused when refused.AcceptedBallot < accept.Ballot:",
                "case AcceptorReply.Refused:")),
        new(
            "silence-is-harmless",
            "An operation whose accept got no answer is reported as unavailable.",
            new Patch(
                "core/Proposer.cs",
                "if (_phase is AcceptPhase accept)",
                "if (_phase is AcceptPhase { Accepted.Count: > 0 } accept)"))
        {
            From = Clients.Duels.FirstSeed,
        },
        new(
            "failure-forgets-accept",
            "An attempt that found no quorum forgets that its accept may have taken effect.",
            new Patch(Failures, "accept.Operations.ForEach(pending => MarkInDoubt(accept, pending));", "")),
        new(
            "combined-on-one-base",
            "Operations of one round are all evaluated on the record before the round.",
            new Patch(
                Proposing,
                "catalog.Evaluate(operation.Change, _current.View)",
                "catalog.Evaluate(operation.Change, _base.View)")),
        new(
            "etag-repeated",
            "A register that is created again gets its old creation id.",
            new Patch(
                Proposing,
                "CreationId = CreationIds.Of(_ballot, index: _applied.Count),",
                "CreationId = new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0),")),
        new(
            "erase-at-a-quorum",
            "A register is erased as soon as a quorum has its tombstone.",
            new Patch(
                Erasing,
                "if (Outstanding.Count == 0)",
                """
                if (Outstanding.Count == 0
                    || (Request is AcceptorRequest.Accept
                        && Configuration.IsAcceptQuorum(Configuration.All.Except(Outstanding))))
                """)),
        new(
            "erase-of-the-living",
            "A register that exists is erased like a deleted one (trap T-G5).",
            new Patch(Erasing, "if (!record.IsErasable ||", "if (record.Version < 0 ||"),
            new Patch(
                "core/Acceptor.cs", " || !(row.Accepted.IsZero || RecordCodec.IsTombstone(row.Value.Span))", "")),
    ];
}
