namespace CasPaxos.Simulation;

/// <summary>Broken version floors and sealed reads (rules 19 and 20), at the proposer.</summary>
internal static class SealMutants
{
    private const string Rounds = "core/Proposer.Attempts.cs";
    private const string Failures = "core/Proposer.Failures.cs";
    private const string Attempts = "core/Phase.cs";
    private const string AllAgree = "AllAgree => Promises.AgreeingOnHighest == Configuration.All;";

    public static readonly Mutant[] All =
    [
        new(
            "absence-of-version-zero",
            "An absence that must be chosen is written with version 0, which hides the version floor from then on.",
            new Patch(
                Rounds,
                "RecordCodec.Encode(proposal.Record)",
                """
                RecordCodec.Encode(
                    proposal.Record.CreationId == Guid.Empty ? RegisterRecord.None : proposal.Record)
                """)),
        new(
            "seal-by-agreed-read",
            "A sealed read is answered from what a read quorum reports.",
            new Patch(
                Rounds,
                "pending is { Operation.Change: Change.Read, InDoubtSince: null }",
                "pending is { Operation.Change.IsRead: true, InDoubtSince: null }"),
            new Patch("core/Proposal.cs", "Seals |= operation.Change is Change.SealedRead;", "")),
        new(
            "seal-by-prepare-only",
            "A sealed read is answered as soon as a prepare quorum has promised.",
            new Patch(Attempts, AllAgree, "AllAgree => true;")),
        new(
            "seal-by-a-quorum",
            "A sealed read is answered when a read quorum has promised and agrees.",
            new Patch(Attempts, AllAgree, "AllAgree => Configuration.IsReadQuorum(Promises.AgreeingOnHighest);")),
        new(
            "seal-with-one-silent-slot",
            "A sealed read is answered when all slots but one have promised and agree.",
            new Patch(
                Attempts,
                AllAgree,
                "AllAgree => Promises.AgreeingOnHighest.Count >= Math.Max(1, Configuration.Slots - 1);")),
        new(
            "seal-though-one-disagrees",
            "A sealed read is answered when all slots have promised, whatever they hold.",
            new Patch(Attempts, AllAgree, "AllAgree => Promises.Slots == Configuration.All;")),
        new(
            "seal-on-an-old-promise",
            "A sealed read is answered from the record of a promise that was given before it began.",
            new Patch(
                Rounds,
                "if (proposal.NeedsAccept || proposal.Seals)\n            {",
                """
                if (proposal.Seals && !proposal.NeedsAccept)
                {
                    End(proposal);
                    Advance();
                    return;
                }

                if (proposal.NeedsAccept)
                {
                """)),
        new(
            "seal-after-an-agreed-read",
            "A sealed read that began as a plain read, for lack of a known recent position, stays a plain read.",
            new Patch(
                Rounds,
                "if (proposal.NeedsAccept || proposal.Seals)\n        {\n            BeginPrepare",
                "if (proposal.NeedsAccept)\n        {\n            BeginPrepare")),
        new(
            "agreed-is-taken-for-the-highest",
            "After a seal is given up, the record of a minority is answered although a quorum agrees on another.",
            new Patch(
                Rounds,
                "prepare.Configuration.IsReadQuorum(promises.AgreeingOnHighest)",
                "promises.FindAgreed(prepare.Configuration) is not null")),
        new(
            "seal-ballot-survives-a-refusal",
            "The ballot of a seal is used again after an accept with it found no quorum.",
            new Patch(Rounds, "_prepared = null; // The ballot is used once, whatever the result (rule 9).", ""),
            new Patch(
                Failures,
                "EndAttempt();\n        _prepared = null;",
                "EndAttempt();\n        _prepared = _prepared?.Ballot == (phase as AcceptPhase)?.Ballot "
                    + "? _prepared : null;")),
    ];
}
