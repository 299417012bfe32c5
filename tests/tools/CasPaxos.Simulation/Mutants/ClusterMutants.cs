using CasPaxos.Simulation.Clusters;

namespace CasPaxos.Simulation;

/// <summary>Faults in the shipped code for marks and members, which the seeds of whole clusters catch.</summary>
internal static class ClusterMutants
{
    private const string Marks = "client/SlotMarks.cs";
    private const string Keeper = "client/MarkKeeper.cs";
    private const string Changes = "client/MembershipChanges.cs";

    private static readonly Mutant[] OfMarks =
    [
        new(
            "admitted-despite-lost-mark",
            "A store serves although the others know a mark that it lacks.",
            new Patch(Marks, "Openings.Judge(opening.Marks, [hearsay], needed: 0)", "(OpeningVerdict?)null"),
            new Patch("core/Openings.cs", "heard.SelectMany(static marks => marks)", "[]")),
        new(
            "write-raises-no-mark",
            "No mark follows a write, so nobody can expose a copy from before it.",
            new Patch(Marks, "_raising = (news & Changed) != 0;", "")),
        new(
            "late-witness-ignored",
            "An old copy goes on serving when the only witness of its loss returns.",
            new Patch(Marks, "if (heard.Count > 0)", "if (false)")),
        new(
            "copy-tells-no-mark",
            "A copy serves before any member knows of it, so its original can return.",
            new Patch(Marks, "others(), await store.BeginAsync())", "others(), mark: null)")),
        new(
            "copy-leaves-member-untold",
            "A copy serves although a member has failed between its answer and the copy's first mark.",
            new Patch(Marks, "members, told.Keys)", "members, answers.Keys)"))
        {
            From = 265,
        },
        new(
            "witnesses-count-slots",
            "A store waits for as many witnesses as a quorum has votes, whatever their weights are.",
            new Patch(
                Marks,
                "Openings.CountMissingVotes(members, incarnation, witnesses)",
                "Openings.AnswersNeeded(members) - witnesses.Count()")),
        new(
            "unreadable-witness-is-silent",
            "A witness whose answer cannot be read counts as absent.",
            new Patch(Marks, " { InnerException: not InvalidCastException }", "")),
        new(
            "unfit-witness-confirms",
            "A witness on a read-only or unsafe server confirms a store.",
            new Patch(Marks, "hearsay.Enqueue(unfit.Known);", "answers[other.Key] = unfit.Known;")),
        new(
            "unfit-witness-cannot-refuse",
            "The marks of a witness on a read-only or unsafe server are ignored.",
            new Patch(Marks, "hearsay.Enqueue(unfit.Known);", "")),
        new(
            "promotion-despite-unfit-witness",
            "An operator can confirm a standby although a read-only witness knows that it lacks commits.",
            new Patch("client/PromotionConfirmation.cs", "?.Known ?? []", "?.Known.Take(0) ?? []")),
        new(
            "unraised-mark-looks-healthy",
            "The health does not show that a store cannot raise its mark.",
            new Patch(Marks, "_failures.Note(incarnation, failure.Message);", "")),
        new(
            "unstored-mark-looks-healthy",
            "The health does not show that the answers of a witness cannot be read.",
            new Patch(Marks, "faults.GetValueOrDefault(other)", "null")),
        new(
            "refill-writes-to-unfit-server",
            "A refill writes to a server that it has found read-only or unsafe.",
            new Patch("client/Refill.cs", "facts.ServerProblem is", "(string?)null is"))
        {
            From = 85,
        },
    ];

    private static readonly Mutant[] OfStorage =
    [
        new(
            "marks-untold",
            "A write is answered although no other replica has stored its mark.",
            new Patch(Keeper, "if (!Suffice(clearance.Members, told.Team))", "if (false)"))
        {
            From = 330,
        },
        new(
            "marks-standby-needs-one-answer",
            "A promoted standby serves without the answer of every member.",
            new Patch(Keeper, "recorded.Value is { } before && before != server", "false")),
        new(
            "marks-standbys-vouch",
            "Two standbys that have lost the same mark confirm each other.",
            new Patch(Keeper, "recorded != await records.NameServerAsync(deadline)", "false")),
        new(
            "moved-witness-cannot-refuse",
            "The marks of a witness that has moved are ignored, so two old dumps confirm each other.",
            new Patch("client/GrainStorageWitness.cs", "UnfitWitnessException(known)", "UnfitWitnessException([])")),
        new(
            "marks-raised-on-standby",
            "A silo that has not seen the failover raises the standby's mark up to the lost one.",
            new Patch(Keeper, "await RequireServerAsync(clearance, deadline);", ""))
        {
            From = 300,
        },
        new(
            "marks-batch-outlives-server",
            "A batch that the former server has admitted is answered from the standby.",
            new Patch(Keeper, "await RequireServerAsync(began, deadline);", ""))
        {
            From = 600,
        },
        new(
            "marks-move-told-to-one",
            "A member does not learn that the standby serves, and later confirms the former primary.",
            new Patch(Keeper, "{ Count: > 0 } untold", "{ Count: > 1 } untold")),
        new(
            "marks-copy-shares-opening",
            "A restored database reaches the lost marks while their witness is away.",
            new Patch(Keeper, "answers.IsComplete && !isMoved", "!isMoved"))
        {
            From = 85,
        },
    ];

    private static readonly Mutant[] OfMembers =
    [
        new(
            "undecided-configuration",
            "A command uses its configuration although another one was faster.",
            new Patch(Changes, ".Refusal is null)", ".Refusal is null or not null)")),
        new(
            "change-overwrites-another",
            "A command begins its change although the members have changed since its checks.",
            new Patch("client/MemberCommands.cs", "CheckEpoch(record, planned.Configuration.Epoch - 1);", "")),
        new(
            "resumed-change-counts-as-done",
            "A command that finds the change of a dead one ends it at once.",
            new Patch(Changes, "var copier = ", "var isResumed = (bool?)null;\nvar copier = "),
            new Patch(
                Changes,
                "var step = new ChangeStep(",
                """
                if (isResumed ??= record.Change.Rewritten > 0)
                {
                    var ended = ConfigurationCodec.Encode(record.Finish(default));
                    await ExecuteAsync(new Change.CompareAndSwap(read, ended), cancellationToken);
                    continue;
                }

                var step = new ChangeStep(
                """)),
        new(
            "failed-rewrite-counts",
            "A register counts as rewritten although too few replicas have answered.",
            new Patch(Changes, "not RewriteResult.Rewritten:", "not RewriteResult.Rewritten when !mayLose:"))
        {
            From = 767,
        },
        new(
            "refill-empties-intact-member",
            "A refill empties a member that was neither promoted nor restored.",
            new Patch("client/Refill.cs", "return facts.IsSpent ?", "return true ?")),
        new(
            "objection-ignored",
            "A change begins although a silo has answered that it would have no quorum.",
            new Patch("client/RollCall.cs", "waited >= Window && !isHeldUp", "waited >= Window")),
    ];

    public static readonly Mutant[] All =
        [.. Of("Marks", OfMarks), .. Of("Storage", OfStorage), .. Of("Members", OfMembers), .. RejoinMutants.All];

    /// <summary>The <see cref="Mutant.From"/> of each counts from the first seed of its workload.</summary>
    private static IEnumerable<Mutant> Of(string workload, Mutant[] mutants) =>
        mutants.Select(mutant => mutant with { From = ClusterRun.FirstSeedOf(workload) + mutant.From });
}
