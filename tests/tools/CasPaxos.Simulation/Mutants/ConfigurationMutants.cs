namespace CasPaxos.Simulation;

/// <summary>Broken changes of the configuration (rule 18, and rules M1 to M15).</summary>
internal static class ConfigurationMutants
{
    private const string Configurations = "core/Configuration.cs";
    private const string Halves = "core/Half.cs";
    private const string Records = "core/ConfigurationRecord.cs";
    private const string Steps = "core/ChangeStep.cs";
    private const string Rewriting = "core/Rewriter.cs";
    private const string Stores = "core/StoreState.cs";

    private const string MeetsOldPrepares = "&& (Halves.Length == 1 || Halves[0].IsReadQuorum(slots))";

    public static readonly Mutant[] All =
    [
        new(
            "change-without-joint",
            "The new slots replace the old ones at once.",
            new Patch(
                Records,
                "new(Configuration.BeginChange(added, removed, prepareQuorum, acceptQuorum), change);",
                "new(Configuration.BeginChange(added, removed, prepareQuorum, acceptQuorum).Finish(default));")),
        new(
            "accept-by-the-old-half",
            "During a change, a value counts as chosen when a quorum of the old slots has accepted it.",
            new Patch(
                Configurations,
                "Suffices(slots, static half => half.AcceptQuorum)",
                "slots.Intersect(Halves[0].Slots).Count >= Halves[0].AcceptQuorum")),
        new(
            "prepare-by-the-new-half",
            "During a change, the promises of a quorum of the new slots are enough.",
            new Patch(
                Configurations,
                "Suffices(slots, static half => half.PrepareQuorum)",
                "slots.Intersect(Halves[^1].Slots).Count >= Halves[^1].PrepareQuorum"),
            new Patch(Configurations, MeetsOldPrepares, "")),
        new(
            "joint-prepare-misses-old-prepare",
            "During a change, a prepare quorum of the old slots is enough, although two of them need not meet.",
            new Patch(Configurations, MeetsOldPrepares, "")),
        new(
            "erase-in-the-new-half",
            "During a change, a register is erased as soon as all new slots have its tombstone.",
            new Patch(
                "core/Eraser.cs",
                "if (Outstanding.Count == 0)",
                "if (Outstanding.Intersect(Configuration.Halves[^1].Slots).Count == 0)")),
        new(
            "configuration-not-durable",
            "A store does not keep the configuration that it adopts.",
            new Patch(Stores, "{ Configuration = configuration,", "{ Configuration = Configuration ?? configuration,")),
        new(
            "nothing-rewritten",
            "A change ends without rewriting any register except that of the configuration.",
            new Patch(Steps, "IsListed => IsFirst || ", "IsListed => !IsFirst || IsFirst || ")),
        new(
            "rewritten-for-the-old-half",
            "A register counts as rewritten when a quorum of the old slots has it.",
            new Patch(
                Rewriting,
                "Configuration.IsAcceptQuorum(_accepted)",
                "_accepted.Intersect(Configuration.Halves[0].Slots).Count >= Configuration.Halves[0].AcceptQuorum")),
        new(
            "rewritten-without-a-quorum",
            "A register is rewritten with the newest value of those slots that answered, even if they are no quorum.",
            new Patch(
                Rewriting, "? Configuration.IsPrepareQuorum(Promises.Slots)", "? Promises.Slots.Count > 0")),
        new(
            "agreed-register-not-rewritten",
            "A register is not rewritten if a quorum of the old slots holds the same value.",
            new Patch(
                Rewriting,
                "Promises.AgreeingOnHighest == Configuration.All",
                "Configuration.Halves[0].IsReadQuorum(Promises.AgreeingOnHighest)")),
        new(
            "listed-by-one-slot",
            "The registers of one slot count as all registers.",
            new Patch(Halves, "Votes - Math.Min(PrepareQuorum, AcceptQuorum) + 1", "1")),
        new(
            "listed-by-a-prepare-quorum",
            "As many slots as a prepare quorum are enough to list the registers.",
            new Patch(Halves, "Votes - Math.Min(PrepareQuorum, AcceptQuorum) + 1", "PrepareQuorum")),
        new(
            "ballot-outlives-its-epoch",
            "A proposer skips the prepare because of promises that it got under an older configuration.",
            new Patch("core/Proposer.cs", "            _prepared = null;\n", ""),
            new Patch("core/PreparedBallot.cs", "_configuration == configuration && ", "")),
        new(
            "attempt-in-two-epochs",
            "An attempt prepares under one configuration, and sends its accept under a newer one (trap T-P14).",
            new Patch(
                "core/Proposer.Attempts.cs", "BeginAccept(prepare.Configuration,", "BeginAccept(_configuration,")),
        new(
            "loss-accepted-unasked",
            "If damage hides the current value, a change takes the newest intact one without asking an operator.",
            new Patch(Rewriting, "IsSalvaged => AcceptsLoss", "IsSalvaged => true"),
            new Patch(Rewriting, " && AcceptsLoss && MaySalvage", " && Request is AcceptorRequest.Prepare")),
        new(
            "next-change-too-early",
            "A change begins before all registers are rewritten for the one before it.",
            new Patch(Configurations, "CheckStable();\n        var team = ", "var team = "),
            new Patch(Configurations, "(Members, team.All);", "(Members, team.Halves[^1].Slots);"),
            new Patch(Configurations, "[team.Halves[0], after]", "[team.Halves[^1], after]")),
        new(
            "floors-left-behind",
            "The new configuration does not have the floors of the slots that leave.",
            new Patch(Configurations, "EndChange(half: 1, Floors.Merge(floors))", "EndChange(half: 1, default)")),
        new(
            "emptied-database-serves",
            "A database that has lost its data, and so its incarnation, still counts as a member.",
            new Patch(Stores, "configuration?.FindSlot(Incarnation) is not null", "configuration is not null")),
        new(
            "old-rows-return",
            "A database that was a member before is added again with its old rows.",
            new Patch(Stores, "member.Since > known.Epoch", "false")),
    ];
}
